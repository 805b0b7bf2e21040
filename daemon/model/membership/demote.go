package membership

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Demotion returns the safety checks for making m a non-voter, in display order. For the remaining voters, a
// demotion is the same as a removal.
func (v View) Demotion(m Member) []Check {
	checks := v.withoutVotes("demoted", m.ID)
	capable := Check{Code: GateCapable, OK: true, Detail: "every member supports non-voters"}
	if _, err := v.allowNonVoters(); err != nil {
		capable.OK, capable.Detail = false, err.Error()
	}
	// During a replacement two members share a name, but a non-voter's name must be unique.
	alone := Check{Code: GateReplacing, OK: len(v.Roster.AllNamed(m.Name)) == 1, Detail: m.Name + " is not being replaced"}
	if !alone.OK {
		alone.Detail = m.Name + " is being replaced; wait until the new member is a voter"
	}
	return slices.Insert(checks, len(checks)-1, capable, alone)
}

// Demote returns the record that makes m a non-voter, or changes whether a non-voter holds shards. The record
// is empty if nothing changes, and may be only a preparatory step. Use Demotion to check that the change is
// safe. It returns a *CapabilityMissingError if a member does not support non-voters.
func (v View) Demote(m Member, holdShards bool) (Record, error) {
	if m.Role == RoleNonVoter && m.HoldShards == holdShards {
		return Record{}, nil
	}
	if first, err := v.allowNonVoters(); err != nil || !first.Empty() {
		return first, err
	}
	// This is a no-op for raft unless m is a voter, but only configuration changes are tracked until they
	// settle.
	r := Record{Roster: v.Roster.next(), Conf: change(step(pb.ConfChangeAddLearnerNode, m.ID)), Does: "demotion"}
	m.Role, m.HoldShards = RoleNonVoter, holdShards
	r.Roster.set(m)
	return r, nil
}

// allowNonVoters returns the record that must precede the first roster with a non-voter, which older binaries
// cannot read. The record is empty if the log already contains it. It returns a *CapabilityMissingError if a
// member does not support non-voters.
func (v View) allowNonVoters() (Record, error) {
	v.Roster = v.Roster.AsSaid(v.Seen) // a member may have been upgraded a moment ago
	r, err := v.Activate(ident.CapNonVoters)
	r.Prepares = !r.Empty()
	return r, err
}
