package replica_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/replica"
	"github.com/tidaldb/tidal/daemon/space"
)

var full = space.Room{Full: &space.FullError{FreeBytes: 10, NeedBytes: 20}}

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

		room := full
		room.Exhausted = true
		follower.SetRoom(room)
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
		for _, room := range []space.Room{full, {Full: full.Full, Exhausted: true}, {Full: full.Full, Exhausted: true, Spent: spent}} {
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

// With little room, the next entry waits until the one before it is applied, and can still be refused.
func TestReplica_BacklogHoldsWritesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(1)
		r := single(t, d, func(*replica.Options) {})
		r.SetRoom(space.Room{BacklogBytes: 1})
		d.appends.shut()
		var waits []func(context.Context) (replica.Result, error)
		for _, item := range []string{"a", "b"} {
			wait, err := r.Begin(signal(item), consensus.AckQuorum)
			if err != nil {
				t.Fatal(err)
			}
			waits = append(waits, wait)
			time.Sleep(time.Second) // longer than writes gather
		}
		r.SetRoom(full)
		synctest.Wait()
		d.appends.open()
		if _, err := waits[0](deadline(t)); err != nil {
			t.Errorf("the write on its way: %v", err)
		}
		if _, err := waits[1](deadline(t)); !errors.Is(err, full.Full) {
			t.Errorf("the write behind it: %v, want %v", err, full.Full)
		}
		r.SetRoom(space.Room{BacklogBytes: 1})
		if _, err := r.Write(deadline(t), signal("c")); err != nil {
			t.Errorf("a write after the backlog: %v", err)
		}
	})
}
