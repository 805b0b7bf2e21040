package membership

import (
	"cmp"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Role is what a member does in consensus.
type Role uint8

// The roles. They are stored: a number is never given another meaning.
const (
	RoleVoter   Role = 1 // votes and acknowledges
	RoleLearner Role = 2 // receives the log, counts in no majority
	RoleLeaving Role = 3 // is being replaced: votes until raft has left the joint configuration
	// RoleNonVoter is a learner for raft, but the leader neither promotes it nor lets it expire. It needs ident.CapNonVoters.
	RoleNonVoter Role = 4
)

// String returns the word of the HTTP interface.
func (r Role) String() string {
	switch r {
	case RoleVoter:
		return "voter"
	case RoleLearner:
		return "learner"
	case RoleLeaving:
		return "leaving"
	case RoleNonVoter:
		return "non_voter"
	}
	return fmt.Sprintf("role%d", uint8(r))
}

// ParseRole reads what String wrote; 0 for any other word.
func ParseRole(s string) Role {
	for _, r := range []Role{RoleVoter, RoleLearner, RoleLeaving, RoleNonVoter} {
		if r.String() == s {
			return r
		}
	}
	return 0
}

// Member is one roster entry. Its identity is (ID, Incarnation); everything else may change.
type Member struct {
	ID          ident.MemberID
	Incarnation ident.Incarnation
	// Name is unique among the members, except during a replacement: then the old member and the learner that
	// replaces it have the same name.
	Name     string
	GRPCAddr string // advertised host:port, resolved at every dial
	HTTPAddr string
	Role     Role
	// BootEpoch and Capabilities are what the member last reported. BootEpoch is 0 until its first handshake.
	BootEpoch    uint64
	Capabilities ident.Capabilities
	// HoldShards is set for a non-voter that was asked to hold copies of shards.
	HoldShards bool
}

// MayHoldShards reports whether the leader places copies of shards on m.
func (m Member) MayHoldShards() bool { return m.Role == RoleVoter || m.HoldShards }

// neverConnected reports whether m was admitted, but has not opened a replica yet.
func (m Member) neverConnected() bool {
	return m.BootEpoch == 0 && (m.Role == RoleLearner || m.Role == RoleNonVoter)
}

// Tombstone is the record of a removed member. It is kept until the member has acknowledged its removal.
type Tombstone struct {
	ID          ident.MemberID
	Incarnation ident.Incarnation
	Name        string
	RemovedAt   int64 // Unix ms, the stamp of the entry that removed it
	Notified    bool  // a notice was sent to it
	Acked       bool  // the member stored its removal; implies Notified
	// Expired: it was a learner that never connected. It may join again automatically.
	Expired bool
}

// keepTombstones is how many acknowledged tombstones are kept, the newest ones.
const keepTombstones = 256

// Roster is the whole membership at one version, never a difference. It is an immutable value: it may be read without
// a lock, and its slices must not be changed.
type Roster struct {
	// Version grows by one with every roster record applied; genesis is 1.
	Version uint64
	// NextID is given to the next member. Invariant: above every id in Members and Tombstones. An
	// id below NextID that is no member was removed, whether or not its tombstone is still kept.
	NextID     uint64
	Members    []Member    // by ID, ascending
	Tombstones []Tombstone // by ID, ascending
	// History is raised when a cluster is recovered after it lost its majority; see Recover.
	History ident.History
	// Drains are ordered by member, with at most one for each member and owner. They need ident.CapDrains, and several for
	// one member need ident.CapOwners.
	Drains []Drain
}

// Member returns the member with this id.
func (r Roster) Member(id ident.MemberID) (Member, bool) {
	i, ok := r.findMember(id)
	if !ok {
		return Member{}, false
	}
	return r.Members[i], true
}

// NameOf returns the name of a member, or nothing if it is not in the roster.
func (r Roster) NameOf(id ident.MemberID) string {
	m, _ := r.Member(id)
	return m.Name
}

// Named returns the member of this name; where one is being replaced, the newest of the name.
func (r Roster) Named(name string) (Member, bool) {
	for _, m := range slices.Backward(r.Members) {
		if m.Name == name {
			return m, true
		}
	}
	return Member{}, false
}

// AllNamed returns the members of this name, the oldest first: two while one is being replaced.
func (r Roster) AllNamed(name string) []Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return m.Name != name })
}

// TombstoneOf returns the newest tombstone of this name.
func (r Roster) TombstoneOf(name string) (Tombstone, bool) {
	for _, t := range slices.Backward(r.Tombstones) {
		if t.Name == name {
			return t, true
		}
	}
	return Tombstone{}, false
}

// Tombstone returns the tombstone of this id, if it is kept.
func (r Roster) Tombstone(id ident.MemberID) (Tombstone, bool) {
	i, ok := slices.BinarySearchFunc(r.Tombstones, id, func(t Tombstone, id ident.MemberID) int {
		return cmp.Compare(t.ID, id)
	})
	if !ok {
		return Tombstone{}, false
	}
	return r.Tombstones[i], true
}

// IsNonVoter reports whether id is a member with the role of a non-voter.
func (r Roster) IsNonVoter(id ident.MemberID) bool {
	m, _ := r.Member(id)
	return m.Role == RoleNonVoter
}

// Core returns the members that vote or are about to: all but the non-voters.
func (r Roster) Core() []Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return m.Role == RoleNonVoter })
}

// Alone reports whether id is the only member apart from non-voters.
func (r Roster) Alone(id ident.MemberID) bool {
	core := r.Core()
	return len(core) == 1 && core[0].ID == id
}

// ShardHolders returns how many members may hold copies of shards: the voters of conf, and the non-voters that were asked to.
func (r Roster) ShardHolders(conf *pb.ConfState) int {
	n := len(conf.GetVoters())
	for _, m := range r.Members {
		if m.HoldShards {
			n++
		}
	}
	return n
}

// Removed reports whether id was a member and no longer is.
func (r Roster) Removed(id ident.MemberID) bool {
	_, member := r.Member(id)
	return !member && id != 0 && uint64(id) < r.NextID
}

// validate reports whether r may be encoded and applied:
//
//  1. members and tombstones ascend by id, from 1, below NextID; no id is in both.
//  2. names are not empty; of one name there is at most one voter and one learner, which has the
//     higher id, or else one non-voter; incarnations are not zero.
//  3. roles are known, and only non-voters have HoldShards; a tombstone that is acked is also notified.
//  4. drains ascend by member, and each belongs to a member.
func (r Roster) validate() error {
	if err := validateMembers(r.Members); err != nil {
		return err
	}
	if n := len(r.Members); n > 0 && uint64(r.Members[n-1].ID) >= r.NextID {
		return fmt.Errorf("member id %d is not below next id %d", r.Members[n-1].ID, r.NextID)
	}
	var last ident.MemberID
	for _, t := range r.Tombstones {
		switch _, member := r.Member(t.ID); {
		case t.ID <= last:
			return fmt.Errorf("tombstone %d follows %d", t.ID, last)
		case uint64(t.ID) >= r.NextID:
			return fmt.Errorf("tombstone %d is not below next id %d", t.ID, r.NextID)
		case member:
			return fmt.Errorf("id %d is a member and has a tombstone", t.ID)
		case t.Acked && !t.Notified:
			return fmt.Errorf("tombstone %d is acked but not notified", t.ID)
		}
		last = t.ID
	}
	return r.validateDrains()
}

func validateMembers(members []Member) error {
	names := make(map[string]Member, len(members)) // without those that are leaving
	var last ident.MemberID
	for _, m := range members {
		other, taken := names[m.Name]
		switch {
		case m.ID <= last:
			return fmt.Errorf("member id %d follows %d", m.ID, last)
		case m.Name == "":
			return fmt.Errorf("member %d has no name", m.ID)
		case m.Incarnation.IsZero():
			return fmt.Errorf("member %d has no incarnation", m.ID)
		case m.Role < RoleVoter || m.Role > RoleNonVoter:
			return fmt.Errorf("member %d has unknown role %d", m.ID, uint8(m.Role))
		case m.HoldShards && m.Role != RoleNonVoter:
			return fmt.Errorf("member %d is a %s, but has the flag of a non-voter that holds shards", m.ID, m.Role)
		case m.Role != RoleLeaving && taken && (other.Role != RoleVoter || m.Role != RoleLearner):
			return fmt.Errorf("members %d and %d are both named %q", other.ID, m.ID, m.Name)
		}
		if m.Role != RoleLeaving {
			names[m.Name] = m
		}
		last = m.ID
	}
	return nil
}

// findMember returns the position of a member in r.Members, and whether it is there.
func (r Roster) findMember(id ident.MemberID) (int, bool) {
	return slices.BinarySearchFunc(r.Members, id, func(m Member, id ident.MemberID) int { return cmp.Compare(m.ID, id) })
}
