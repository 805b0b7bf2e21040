package replica_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

var (
	full      = space.Room{Full: &space.FullError{FreeBytes: 10, NeedBytes: 20}}
	exhausted = space.Room{Full: &space.FullError{FreeBytes: 1, NeedBytes: 20}, Spent: &space.FullError{FreeBytes: 1, NeedBytes: 5, Deletion: true}}
)

// A full disk refuses what is not proposed yet, and lets what is on its way arrive.
func TestReplica_FullDiskRefusesWrites(t *testing.T) {
	t.Parallel()
	d := newDisk(1)
	r := single(t, d, func(o *replica.Options) { o.Limits.InflightBatches = 1 })
	before := r.Status().Last
	d.appends.shut()
	write := func(item string) <-chan error {
		done := make(chan error, 1)
		go func() {
			_, err := r.Write(deadline(t), signal(item))
			done <- err
		}()
		return done
	}
	proposed := write("a")
	eventually(t, "entry on its way", func() bool { return r.Status().Last > before && !r.Status().UnsyncedSince.IsZero() })
	waiting := write("b")
	eventually(t, "write that waits", func() bool { return r.Status().QueueBytes > 0 })

	r.SetRoom(full)
	if _, ok := errors.AsType[*space.FullError](<-waiting); !ok {
		t.Error("the write that waited was not refused")
	}
	if _, err := r.Write(deadline(t), signal("c")); !errors.Is(err, full.Full) {
		t.Errorf("Write on a full disk = %v, want %v", err, full.Full)
	}
	d.appends.open()
	if err := <-proposed; err != nil {
		t.Errorf("the write on its way: %v", err)
	}
	r.SetRoom(space.Room{})
	if _, err := r.Write(deadline(t), signal("d")); err != nil {
		t.Errorf("Write after there was room: %v", err)
	}
	eventually(t, "end of all appends", func() bool { return r.Status().UnsyncedSince.IsZero() })
}

// A follower without room falls behind, without disturbing the leader, and catches up when there is room again.
func TestReplica_ExhaustedFollowerFallsBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		replicas := map[ident.MemberID]*replica.Replica{}
		var all []*replica.Replica
		for id := ident.MemberID(1); id <= 3; id++ {
			replicas[id] = start(t, n, options(id, newDisk(1, 2, 3), n))
			all = append(all, replicas[id])
		}
		leader := leads(t, all...)
		was := leader.Status()
		follower := replicas[was.Leader%3+1]
		eventually(t, "follower in step", func() bool { return follower.Status().Applied == leader.Status().Applied })

		follower.SetRoom(exhausted)
		at := follower.Status().Last
		for range 20 {
			if _, err := leader.Write(deadline(t), signal("a")); err != nil {
				t.Fatal(err)
			}
		}
		if s := follower.Status(); s.Last != at || s.Failed != nil {
			t.Errorf("the follower without room went from %d to %d, failed: %v", at, s.Last, s.Failed)
		}
		follower.SetRoom(space.Room{})
		eventually(t, "follower that caught up", func() bool { return follower.Status().Applied == leader.Status().Applied })
		if s := leader.Status(); s.Term != was.Term {
			t.Errorf("the term went from %d to %d", was.Term, s.Term)
		}
	})
}

// Deletions are committed although all disks are too full for anything else, until the reserve is spent.
func TestReplica_FullDisksTakeDeletions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var all []*replica.Replica
		for id := ident.MemberID(1); id <= 3; id++ {
			all = append(all, start(t, n, options(id, newDisk(1, 2, 3), n)))
		}
		leader := leads(t, all...)
		deletion := command.EncodeWrite(command.Write{Records: []command.Record{command.Delete{ID: "a"}}})
		spent := &space.FullError{FreeBytes: 1, NeedBytes: 5, Deletion: true}
		for _, room := range []space.Room{full, {Full: full.Full, Spent: spent}} {
			for _, r := range all {
				r.SetRoom(room)
			}
			if _, err := leader.Write(deadline(t), signal("a")); !errors.Is(err, full.Full) {
				t.Errorf("a signal with %+v: %v", room, err)
			}
			if _, err := leader.Write(deadline(t), deletion); room.Spent == nil && err != nil || room.Spent != nil && !errors.Is(err, spent) {
				t.Errorf("a deletion with %+v: %v", room, err)
			}
		}
	})
}

// The leader admits what a majority has room for, appends nothing else, and names the members that lack room.
func TestReplica_AdmitsByTheRoomOfAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var all []*replica.Replica
		for id := ident.MemberID(1); id <= 3; id++ {
			all = append(all, start(t, n, options(id, newDisk(1, 2, 3), n)))
		}
		leader := leads(t, all...)
		a := leader.Status().Leader%3 + 1
		b := a%3 + 1
		deletion := command.EncodeWrite(command.Write{Records: []command.Record{command.Delete{ID: "a"}}})
		check := func(write []byte, refusers ...ident.MemberID) {
			t.Helper()
			last := leader.Status().Last
			_, err := leader.Write(deadline(t), write)
			refusal, refused := errors.AsType[*space.FullError](err)
			if len(refusers) == 0 && err == nil {
				return
			}
			if !refused || len(refusal.Members) != len(refusers) || leader.Status().Last != last {
				t.Fatalf("got %v with the log at %d from %d, want a refusal for %v", err, leader.Status().Last, last, refusers)
			}
			for _, id := range refusers {
				if !strings.Contains(refusal.Problem().Detail, id.String()+" has 1") {
					t.Errorf("%q does not name %s and its free space", refusal.Problem().Detail, id)
				}
			}
		}
		set := func(id ident.MemberID, room space.Room) {
			t.Helper()
			all[id-1].SetRoom(room)
			eventually(t, "report", func() bool {
				s := leader.Status()
				return s.ProgressOf(id).TakesWrites() == (room.Full == nil) && (s.Rooms[id].Spent == nil) == (room.Spent == nil)
			})
		}
		set(a, exhausted)
		check(signal("a"))
		set(b, full)
		check(signal("a"), a, b)
		check(deletion)
		set(b, exhausted)
		check(deletion, a, b)
		set(b, space.Room{})
		check(signal("a"))

		// A voter that is down has no room either.
		set(a, full)
		if err := all[b-1].Close(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "silent follower", func() bool { s := leader.Status(); return !s.ProgressOf(b).Active })
		check(signal("a"), a)
		check(deletion)
	})
}

// An entry that was admitted before the reports arrived does not block the deletions behind it.
func TestReplica_FullFollowersTakeWhatWasAdmitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var all []*replica.Replica
		for id := ident.MemberID(1); id <= 3; id++ {
			all = append(all, start(t, n, options(id, newDisk(1, 2, 3), n)))
		}
		leader := leads(t, all...)
		synctest.Wait()
		for _, r := range all {
			if r != leader {
				r.SetRoom(full)
			}
		}
		if _, err := leader.Write(deadline(t), signal("a")); err != nil {
			t.Error(err)
		}
	})
}

func TestStatus_ShardRefusal(t *testing.T) {
	t.Parallel()
	const leader, roomy, full1, full2, down = 1, 2, 3, 4, 5
	s := replica.Status{Rooms: map[ident.MemberID]space.Room{full1: full, full2: full, down: full}}
	s.Leader = leader
	s.Progress = []consensus.Progress{
		{ID: roomy, Active: true}, {ID: full1, Active: true, Full: true}, {ID: full2, Active: true, Full: true}, {ID: down},
	}
	for _, c := range []struct {
		holders []ident.MemberID
		refused bool
	}{
		{[]ident.MemberID{leader, roomy, full1}, false},
		{[]ident.MemberID{leader, full1}, false},
		{[]ident.MemberID{roomy, full1, down}, false},
		{[]ident.MemberID{down}, false},
		{[]ident.MemberID{full1}, true},
		{[]ident.MemberID{full1, down}, true},
		{[]ident.MemberID{roomy, full1, full2}, true},
	} {
		if err := s.ShardRefusal(c.holders, ident.MemberID.String); (err != nil) != c.refused {
			t.Errorf("holders %v: %v, want a refusal: %t", c.holders, err, c.refused)
		}
	}
}
