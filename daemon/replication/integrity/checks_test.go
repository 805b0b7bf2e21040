package integrity

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestSchedule(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name          string
		applied, last uint64
		rounds        int // that have passed since the last check
		want          bool
	}{
		{"no new entry", 9, 9, 100, false},
		{"few entries, checked recently", 10, 9, checkRounds - 1, false},
		{"few entries, checked a while ago", 10, 9, checkRounds, true},
		{"many entries in this round", 9 + checkEntries, 9, 0, false},
		{"many entries", 9 + checkEntries, 9, 1, true},
		{"one entry less than many", 8 + checkEntries, 9, 1, false},
	} {
		s := schedule{last: tc.last, rounds: tc.rounds - 1}
		if got := s.due(tc.applied, tc.last, true, false); got != tc.want {
			t.Errorf("%s: %t, want %t", tc.name, got, tc.want)
		}
		s = schedule{last: tc.last, rounds: tc.rounds - 1}
		if s.due(tc.applied, tc.last, false, true) {
			t.Errorf("%s: due on a follower", tc.name)
		}
	}
}

// On an idle log, checks for a member that is not verified yet come more and more rarely.
func TestSchedule_Waiting(t *testing.T) {
	t.Parallel()
	var s schedule
	var due []int
	for round := 1; round <= 62; round++ {
		if s.due(9, 9, true, true) {
			due = append(due, round)
		}
	}
	if want := []int{3, 7, 15, 31, 47}; !slices.Equal(due, want) {
		t.Errorf("due in rounds %v, want %v", due, want)
	}
}

// appliedCheck makes a check whose digest is one letter.
func appliedCheck(index uint64, letter byte) *apply.Check {
	return &apply.Check{
		ID: ident.EntryID{Term: 1, Index: index}, Conf: &pb.ConfState{Voters: []uint64{1, 2, 3}},
		Digest: state.Digest{Version: 1, Sums: []state.Sum{{uint64(letter)}}},
	}
}

// A member's own digests and the reports of its peers determine which state is right; a replica that was opened again
// has no digest.
func TestChecks_Rounds(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_000, 0)
	var c, other Checks
	c.Applied([]*apply.Check{appliedCheck(5, 'a'), appliedCheck(9, 'b')})
	other.Applied([]*apply.Check{appliedCheck(9, 'b')})
	ids := []ident.MemberID{1, 2, 3}
	c.Round(1, ids, now)
	if s := c.Status(1, 1); s.State != Unverified || s.Index != 9 || !s.Since.Equal(now) {
		t.Errorf("alone: %+v", s)
	}
	c.Received(2, other.Report())
	now = now.Add(time.Second)
	c.Round(1, ids, now)
	for _, id := range []ident.MemberID{1, 2} {
		if s := c.Status(1, id); s.State != Verified || s.Verified != 9 || !s.Since.Equal(now) || s.Sum != [32]byte{'b'} {
			t.Errorf("member %s: %+v", id, s)
		}
	}
	if s := c.Status(1, 3); s.State != Unverified || s.Index != 0 {
		t.Errorf("a member without reports: %+v", s)
	}
	c.Received(3, []peer.DigestReport{{Index: 9, Version: 1, Sum: [32]byte{'x'}}})
	if s := c.Status(1, 3); s.State != Divergent || !slices.Equal(s.Agree, []ident.MemberID{1, 2}) {
		t.Errorf("a divergent member: %+v", s)
	}
	c.Reset()
	if s := c.Status(1, 1); s.State != Unverified || s.Index != 0 || len(c.Report()) != 0 {
		t.Errorf("after Reset: %+v", s)
	}
}

// The stored checks and reports are bounded, and those of former members are dropped.
func TestChecks_AreBounded(t *testing.T) {
	t.Parallel()
	var c Checks
	for i := range uint64(3 * checksKept) {
		c.Applied([]*apply.Check{appliedCheck(i, 'a')})
	}
	if got := c.Report(); len(got) != checksKept || got[0].Index != 3*checksKept-1 {
		t.Errorf("reports %+v", got)
	}
	c.Received(7, c.Report())
	c.Round(1, []ident.MemberID{1}, time.Time{})
	if s := c.Status(1, 7); s.Index != 0 {
		t.Errorf("of a member that is gone: %+v", s)
	}
}

// If two voters differ, the third one decides as soon as it can report: a check waits for it, and for no other member.
func TestStanding_WaitsForTheReportThatDecides(t *testing.T) {
	t.Parallel()
	var c Checks
	c.Applied([]*apply.Check{appliedCheck(9, 'b')})
	c.Received(2, []peer.DigestReport{{Index: 9, Version: 1, Sum: [32]byte{'x'}}})
	for id, want := range map[ident.MemberID]bool{1: false, 2: false, 3: true} {
		if s := c.Standing(1, id); s.State != Unresolved || s.Waits() != want {
			t.Errorf("member %s: %+v, Waits() = %t, want %t", id, s, s.Waits(), want)
		}
	}
}
