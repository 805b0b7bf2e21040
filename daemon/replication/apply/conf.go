package apply

import (
	"fmt"

	"go.etcd.io/raft/v3/confchange"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// nextConf returns raft's configuration after change, or an error if raft would refuse the change. Raft
// refuses it by a panic, so such a change must not be passed to raft. The decision is made by raft's own
// package confchange, and depends on the arguments alone.
func nextConf(now *pb.ConfState, change *pb.ConfChangeV2) (*pb.ConfState, error) {
	if t := change.GetTransition(); t < pb.ConfChangeTransitionAuto || t > pb.ConfChangeTransitionJointExplicit {
		return nil, fmt.Errorf("unknown transition %d", t)
	}
	// The progress values are arbitrary: only the set of members matters here.
	changer := confchange.Changer{Tracker: tracker.MakeProgressTracker(1, 0), LastIndex: 1}
	cfg, progress, err := confchange.Restore(changer, now)
	if err != nil {
		return nil, fmt.Errorf("restore configuration: %w", err)
	}
	changer.Tracker.Config, changer.Tracker.Progress = cfg, progress

	switch autoLeave, joint := change.EnterJoint(); {
	case change.LeaveJoint():
		cfg, _, err = changer.LeaveJoint()
	case joint:
		cfg, _, err = changer.EnterJoint(autoLeave, change.GetChanges()...)
	default:
		cfg, _, err = changer.Simple(change.GetChanges()...)
	}
	if err != nil {
		return nil, err
	}
	changer.Tracker.Config = cfg
	return changer.Tracker.ConfState(), nil
}
