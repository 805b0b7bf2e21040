// Package integrity compares the states of the replicas, decides which one is wrong, and reads a state back from
// disk to find damage.
//
// Equal states have equal digests. The log contains checks; each replica computes its digest there and reports it
// to all peers. A digest that a majority of the voters reports is right, and a replica with another one is
// divergent. If no digest has a majority, the difference is unresolved and no replica is blamed.
//
// The package decides and measures. Its caller appends the checks and quarantines replicas.
//
// Callers: lifecycle; copies verifies artifacts. Format of the digest: package apply.
package integrity

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// Digest is the digest of a whole state. Only digests of the same version can be compared.
type Digest struct {
	Version uint16
	Sum     [32]byte
}

// String returns the sum in lower-case hex.
func (d Digest) String() string { return hex.EncodeToString(d.Sum[:]) }

func (d Digest) compare(o Digest) int {
	return cmp.Or(cmp.Compare(d.Version, o.Version), bytes.Compare(d.Sum[:], o.Sum[:]))
}

// Finding is what the reports about one check show together.
type Finding struct {
	// Decided: a majority of the voters, or the trusted member, reported Right.
	Decided bool
	Right   Digest
	Agree   []ident.MemberID // reported Right: voters and learners, sorted
	Wrong   []ident.MemberID // reported another digest of the same version, sorted
	// Unresolved: voters reported different digests of one version, and none of them is decided to be right.
	Unresolved bool
}

// judge compares the reports about one check. conf is raft's configuration at the check. Its voters decide: a
// majority of each of its sets if it is joint. Learners never count. A member without a report counts for nothing.
// The report of trusted is right whatever the others are; 0: no member is trusted.
func judge(conf *pb.ConfState, trusted ident.MemberID, reports map[ident.MemberID]Digest) Finding {
	reporters := slices.Sorted(maps.Keys(reports))
	isVoter := func(id ident.MemberID) bool {
		return slices.Contains(conf.GetVoters(), uint64(id)) || slices.Contains(conf.GetVotersOutgoing(), uint64(id))
	}
	var candidates []Digest // of the voters, each once
	for _, id := range reporters {
		if isVoter(id) && !slices.Contains(candidates, reports[id]) {
			candidates = append(candidates, reports[id])
		}
	}
	slices.SortFunc(candidates, Digest.compare)
	var f Finding
	for _, d := range candidates {
		reported := func(id ident.MemberID) bool { r, ok := reports[id]; return ok && r == d }
		if trusted == 0 && membership.QuorumOf(conf, reported).Reached() {
			f.Decided, f.Right = true, d
		}
	}
	if trusted != 0 {
		f.Right, f.Decided = reports[trusted]
	}
	if !f.Decided {
		for i := 1; i < len(candidates); i++ {
			f.Unresolved = f.Unresolved || candidates[i].Version == candidates[i-1].Version
		}
		return f
	}
	for _, id := range reporters {
		switch d := reports[id]; {
		case d == f.Right:
			f.Agree = append(f.Agree, id)
		case d.Version == f.Right.Version:
			f.Wrong = append(f.Wrong, id)
		}
	}
	return f
}

// check is a check that was applied here.
type check struct {
	index   uint64
	trusted ident.MemberID
	conf    *pb.ConfState
	digest  Digest
	age     int // rounds since it was applied
}

// What the checks show about the state of a member.
const (
	Verified   = "verified"              // it reported the same as a majority of the voters
	Unverified = "unverified"            // there are too few reports about the newest check
	Divergent  = "divergent"             // it reported another digest than a majority of the voters
	Unresolved = "divergence_unresolved" // the reports differ, and no digest has a majority
)

// reportRounds is how many rounds the reports may take before a check counts as unanswered.
const reportRounds = 5

// Standing is what is known about the state of one member.
type Standing struct {
	State string // Verified and so on
	// Index is the check that shows it; for Unverified the newest check, or 0.
	Index    uint64
	Verified uint64 // the newest check at which the member was verified, among those stored; 0: none
	Own      Digest // what the member reported at Index; zero if it did not
	Finding  Finding
}

// Waits reports whether another check can show more about the member: too few members reported about the last one, or the
// reports differ and the member's own is missing.
func (s Standing) Waits() bool {
	return s.State == Unverified || s.State == Unresolved && s.Own == (Digest{})
}

// standingOf returns what checks, newest first, and the reports about them show about a member.
func standingOf(id ident.MemberID, checks []check, reports func(index uint64) map[ident.MemberID]Digest) Standing {
	s := Standing{State: Unverified}
	if len(checks) == 0 {
		return s
	}
	s.Index = checks[0].index
	for i, c := range checks {
		all := reports(c.index)
		f := judge(c.conf, c.trusted, all)
		own, reported := all[id]
		switch {
		case f.Unresolved:
			return Standing{State: Unresolved, Index: c.index, Own: own, Finding: f}
		case !f.Decided || !reported:
			continue
		case slices.Contains(f.Wrong, id):
			return Standing{State: Divergent, Index: c.index, Own: own, Finding: f}
		case !slices.Contains(f.Agree, id): // of another version
			continue
		}
		s.Verified, s.Finding = c.index, f
		if i == 0 || checks[0].age <= reportRounds {
			s.State, s.Index, s.Own = Verified, c.index, own
		}
		return s
	}
	return s
}
