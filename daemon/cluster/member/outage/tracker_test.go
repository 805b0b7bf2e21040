package outage

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const peer ident.MemberID = 2

func at(second float64) Instant {
	t := time.Unix(1e9, 0).Add(time.Duration(second * float64(time.Second)))
	return Instant{Monotonic: t, Wall: t}
}

func alone(func(ident.MemberID) bool) bool { return true }

func withPeer(reported func(ident.MemberID) bool) bool { return reported(peer) }

func newMember() *Tracker {
	t := NewTracker(at(0))
	t.Load(at(0), Stored{})
	return t
}

// lead makes t commit in term from one second to another.
func lead(t *Tracker, term uint64, from, to float64) {
	for second := from; second <= to; second += 0.25 {
		t.Committed(at(second), term, alone)
	}
}

// gossip delivers a report that is sent at one second and received at another.
func gossip(from, to *Tracker, sent, received float64) *api.Outage {
	return to.Reported(at(received).Monotonic, peer, *from.Report(at(sent).Monotonic))
}

func checkOutage(t *testing.T, got *api.Outage, want time.Duration, upperBound bool) {
	t.Helper()
	if got == nil || (got.Duration()-want).Abs() > 2*SampleEvery || got.UpperBound != upperBound {
		t.Fatalf("got the outage %+v, want %s with upper bound %t", got, want, upperBound)
	}
}

func TestTracker_RecordsAStallOnceOnEachMember(t *testing.T) {
	leader, follower := newMember(), newMember()
	lead(leader, 1, 0, 10)
	leader.Explain(api.OutageReplication, nil)
	leader.Explain(api.OutageStorage, []string{"b"})
	leader.Explain(api.OutageNoLeader, nil)
	checkOutage(t, leader.Committed(at(38), 1, withPeer), 28*time.Second, false)

	copied := gossip(leader, follower, 38, 38)
	checkOutage(t, copied, 28*time.Second, false)
	if copied.Why() != "storage hung on b" {
		t.Errorf("the cause is %q", copied.Why())
	}
	if leader.Committed(at(38.2), 1, withPeer) != nil || gossip(leader, follower, 39, 39) != nil {
		t.Error("the outage was recorded twice")
	}
}

func TestTracker_AsksAQuorumAfterAPartition(t *testing.T) {
	leader, partitioned := newMember(), newMember()
	lead(leader, 1, 0, 10)
	gossip(leader, partitioned, 10, 10)
	lead(leader, 1, 10, 60)

	early := partitioned.Committed(at(61), 2, withPeer)
	gossip(leader, partitioned, 61.5, 61.5)
	if late := partitioned.Committed(at(61.6), 2, withPeer); early != nil || late != nil {
		t.Errorf("invented an outage: %+v, %+v", early, late)
	}
}

func TestTracker_PrefersTheCauseFromTheLargerSide(t *testing.T) {
	for _, tc := range []struct {
		cause   string
		members []string
		want    string
	}{
		{api.OutageNoMajority, []string{"a", "d", "e"}, "no quorum without a, d, e"},
		{api.OutageStorage, []string{"d", "e"}, "storage hung on d, e"},
	} {
		for _, nextLeader := range []string{"isolated", "other"} {
			isolated, other := newMember(), newMember()
			lead(isolated, 1, 0, 10)
			gossip(isolated, other, 10, 10)
			isolated.Explain(api.OutageNoMajority, []string{"b", "c", "d", "e"})
			other.Explain(tc.cause, tc.members)

			from, to := isolated, other
			if nextLeader == "isolated" {
				from, to = other, isolated
			}
			gossip(from, to, 40, 40)

			if got := to.Committed(at(40), 2, withPeer).Why(); got != tc.want {
				t.Errorf("the %s member records %q, want %q", nextLeader, got, tc.want)
			}
		}
	}
}

func TestTracker_IsNotFooledByADelayedReport(t *testing.T) {
	leader, frozen := newMember(), newMember()
	lead(leader, 1, 0, 10)
	gossip(leader, frozen, 10, 10)
	lead(leader, 1, 10, 11)
	gossip(leader, frozen, 11, 30)
	checkOutage(t, frozen.Committed(at(31), 2, withPeer), 19*time.Second, false)
}

func TestTracker_RecordsAnOutageBeforeTheFirstMarkHasSpread(t *testing.T) {
	survivor := newMember()
	survivor.SawFirstLeader(at(1))
	survivor.SawFirstLeader(at(9))
	checkOutage(t, survivor.Committed(at(10), 3, alone), 9*time.Second, true)

	leader, follower := newMember(), newMember()
	follower.SawFirstLeader(at(1))
	lead(leader, 2, 1, 10)
	gossip(leader, follower, 10, 10)
	if got := follower.Committed(at(11), 3, withPeer); got != nil {
		t.Errorf("the stand-in outlived a real mark: %+v", got)
	}
}

func TestTracker_DatesAnOutageFromDisk(t *testing.T) {
	before := newMember()
	lead(before, 1, 0, 10)
	killed := *before.Checkpoint(at(10), 1)
	before.Stop()
	stopped := *before.Checkpoint(at(10), 1)

	for name, tc := range map[string]struct {
		stored     Stored
		want       time.Duration
		upperBound bool
	}{
		"a shutdown":         {Stored{Checkpoint: stopped, Boot: 2}, 90 * time.Second, false},
		"kill -9":            {Stored{Checkpoint: killed, Boot: 2, LastEntry: at(1).Wall}, 90 * time.Second, true},
		"a stale checkpoint": {Stored{Checkpoint: killed, Boot: 2, LastEntry: at(40).Wall}, time.Minute, true},
		"no checkpoint":      {Stored{Boot: 2, LastEntry: at(40).Wall}, time.Minute, true},
		"a downgrade":        {Stored{Checkpoint: stopped, Boot: 3, LastEntry: at(40).Wall}, time.Minute, true},
		"a slow clock":       {Stored{Checkpoint: killed, Boot: 2, LastEntry: at(3600).Wall}, 90 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			after := NewTracker(at(99))
			tc.stored.Term = 1
			after.Load(at(99), tc.stored)
			checkOutage(t, after.Committed(at(100), 2, alone), tc.want, tc.upperBound)
		})
	}
}

func TestDiagnose(t *testing.T) {
	hung := api.Measurements{Sync: api.Timing{WaitingMS: 3000}}
	for _, tc := range []struct {
		voters  []Voter
		cause   string
		members []string
	}{
		{[]Voter{{}, {Name: "b", Unreachable: true}, {Name: "c", Unreachable: true}}, api.OutageNoMajority, []string{"b", "c"}},
		{[]Voter{{Leader: true}, {Unreachable: true}, {Name: "c", Measured: hung}}, api.OutageStorage, []string{"c"}},
		{[]Voter{{Name: "a", Leader: true, Measured: hung}, {}, {}}, api.OutageStorage, []string{"a"}},
		{[]Voter{{Leader: true}, {}, {Measured: hung}}, api.OutageReplication, nil},
		{[]Voter{{}, {}, {Unreachable: true}}, api.OutageNoLeader, nil},
	} {
		if cause, members := Diagnose(tc.voters); cause != tc.cause || !slices.Equal(members, tc.members) {
			t.Errorf("got %s %v, want %s %v", cause, members, tc.cause, tc.members)
		}
	}
}
