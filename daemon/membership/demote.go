package membership

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/ident"
)

// Demotion returns every rule by which a member may become a non-voter, in the order in which they are shown. For the
// voters that remain, a demotion is the same as a removal.
func (v View) Demotion(m Member) []Check {
	checks := v.withoutVotes("demoted", m.ID)
	capable := Check{Code: GateCapable, OK: true, Detail: "every member supports non-voters"}
	if _, err := v.allowNonVoters(); err != nil {
		capable.OK, capable.Detail = false, err.Error()
	}
	// The two members of a replacement have one name, and a non-voter shares its name with no other member.
	alone := Check{Code: GateReplacing, OK: len(v.Roster.AllNamed(m.Name)) == 1, Detail: m.Name + " is not being replaced"}
	if !alone.OK {
		alone.Detail = m.Name + " is being replaced; wait until the new member is a voter"
	}
	return slices.Insert(checks, len(checks)-1, capable, alone)
}

// Demote makes a voter or a learner a non-voter, or changes whether a non-voter holds shards. The record is empty if
// nothing changes, and it may only prepare for the change. Whether the change is safe is Demotion's. Error:
// *CapabilityMissingError.
func (v View) Demote(m Member, holdShards bool) (Record, error) {
	if m.Role == RoleNonVoter && m.HoldShards == holdShards {
		return Record{}, nil
	}
	if first, err := v.allowNonVoters(); err != nil || !first.Empty() {
		return first, err
	}
	// For raft the step changes nothing unless m votes, but only a change of the configuration is settled.
	r := Record{Roster: v.Roster.next(), Conf: change(step(pb.ConfChangeAddLearnerNode, m.ID)), Does: "demotion"}
	m.Role, m.HoldShards = RoleNonVoter, holdShards
	r.Roster.set(m)
	return r, nil
}

// allowNonVoters returns the record that has to precede the first roster with a non-voter, which an older binary cannot
// read, or an empty one if the log has it. Error: *CapabilityMissingError.
func (v View) allowNonVoters() (Record, error) {
	v.Roster = v.Roster.AsSaid(v.Seen) // a member may have been upgraded a moment ago
	r, err := v.Activate(ident.CapNonVoters)
	r.Prepares = !r.Empty()
	return r, err
}
