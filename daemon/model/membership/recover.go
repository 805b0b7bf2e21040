package membership

import (
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Recovery describes how a cluster continues after it lost its majority permanently: from the disk of one member,
// with the other members that are kept, and with a new history.
type Recovery struct {
	Survivor ident.MemberID
	// GivesUp are the lost members, ascending. All others in the roster are kept. Empty: only the history changes.
	GivesUp []ident.MemberID
	History ident.History // of the cluster after the recovery
	At      int64         // Unix ms
}

// Recover returns the changes that carry out r after roster and conf. They are the changes that a majority could have
// committed: each is legal for raft and raises the roster version by one. A joint configuration is left first, and a
// survivor without a vote becomes a voter before the last other voter is removed.
//
// The first change with a roster raises the history. So if only some of the changes are applied, the cluster never
// has the old history with other members. A change with a nil context leaves the joint configuration.
func Recover(roster Roster, conf *pb.ConfState, r Recovery) ([]*pb.ConfChangeV2, error) {
	if err := r.check(roster); err != nil {
		return nil, err
	}
	var changes []*pb.ConfChangeV2
	voters, learners := slices.Clone(conf.GetVoters()), slices.Concat(conf.GetLearners(), conf.GetLearnersNext())
	if len(conf.GetVotersOutgoing()) > 0 {
		changes = append(changes, &pb.ConfChangeV2{})
		learners = slices.DeleteFunc(learners, func(id uint64) bool { return slices.Contains(voters, id) })
	}
	add := func(next Roster, typ pb.ConfChangeType, id ident.MemberID) {
		c := change(step(typ, id))
		c.Context = next.Encode()
		changes = append(changes, c)
		roster = next
	}
	next := func() Roster {
		n := roster.next()
		n.History = r.History
		n.Drains = nil // They were made for a cluster that no longer exists, and must not delay its repair.
		return n
	}
	if !slices.Contains(voters, uint64(r.Survivor)) || len(r.GivesUp) == 0 {
		n := next()
		if err := r.promoteSurvivor(&n); err != nil {
			return nil, err
		}
		add(n, pb.ConfChangeAddNode, r.Survivor)
	}
	for _, id := range r.GivesUp {
		if !slices.Contains(voters, uint64(id)) && !slices.Contains(learners, uint64(id)) {
			continue // in the roster alone: removed with the last one
		}
		n := next()
		n.remove(id, Tombstone{RemovedAt: r.At})
		add(n, pb.ConfChangeRemoveNode, id)
	}
	if len(changes) == 0 || len(changes[len(changes)-1].GetContext()) == 0 {
		return nil, errors.New("none of the members to give up is a voter or learner")
	}
	last := roster // who is in the roster alone
	last.Members, last.Tombstones = slices.Clone(last.Members), slices.Clone(last.Tombstones)
	for _, id := range r.GivesUp {
		last.remove(id, Tombstone{RemovedAt: r.At})
	}
	changes[len(changes)-1].Context = last.Encode()

	if err := validateChanges(changes); err != nil {
		return nil, err
	}
	return changes, nil
}

// promoteSurvivor makes the survivor a voter in roster. During a replacement, another voter may have its name. That one
// is marked as leaving until a later change removes it.
func (r Recovery) promoteSurvivor(roster *Roster) error {
	survivor, _ := roster.Member(r.Survivor)
	for _, m := range roster.Members {
		if m.ID == survivor.ID || m.Name != survivor.Name || m.Role != RoleVoter {
			continue
		}
		if !slices.Contains(r.GivesUp, m.ID) {
			return fmt.Errorf("the survivor and member %s are both named %q, because one was replacing the other; "+
				"to recover without member %[1]s, stop it permanently and make a new plan", m.ID, m.Name)
		}

		m.Role = RoleLeaving
		roster.set(m)
	}

	survivor.Role = RoleVoter
	survivor.HoldShards = false
	roster.set(survivor)
	return nil
}

// validateChanges checks the roster of every change. A recovery commits them without a vote, so an invalid one would stop
// the survivor from applying its log for good.
func validateChanges(changes []*pb.ConfChangeV2) error {
	for i, c := range changes {
		if len(c.GetContext()) == 0 {
			continue
		}
		if _, err := DecodeRoster(c.GetContext()); err != nil {
			return fmt.Errorf("change %d of the recovery: %w", i+1, err)
		}
	}
	return nil
}

// check reports whether r can be carried out on roster.
func (r Recovery) check(roster Roster) error {
	if _, ok := roster.Member(r.Survivor); !ok {
		return fmt.Errorf("the survivor, member %s, is not in roster version %d", r.Survivor, roster.Version)
	}
	if r.History.Epoch != roster.History.Epoch+1 {
		return fmt.Errorf("history %s is not newer than %s", r.History, roster.History)
	}
	for i, id := range r.GivesUp {
		switch _, ok := roster.Member(id); {
		case !ok:
			return fmt.Errorf("member %s, to be given up, is not in roster version %d", id, roster.Version)
		case id == r.Survivor:
			return fmt.Errorf("member %s is the survivor, and to be given up", id)
		case i > 0 && id <= r.GivesUp[i-1]:
			return fmt.Errorf("member %s follows %s", id, r.GivesUp[i-1])
		}
	}
	return nil
}
