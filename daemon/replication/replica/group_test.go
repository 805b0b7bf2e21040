package replica_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/testenv"
)

// group is three replicas on fake disks. Every message that leaves is checked against the disk.
type group struct {
	net      *network
	disks    map[ident.MemberID]*disk
	replicas []*replica.Replica
}

// three starts a group whose disks take some time for each append.
func three(t *testing.T, latency time.Duration) *group {
	g := &group{net: newNetwork(t)}
	g.disks = g.net.disks
	for id := ident.MemberID(1); id <= 3; id++ {
		g.disks[id] = newDisk(1, 2, 3)
		g.disks[id].latency = latency
	}
	for id := ident.MemberID(1); id <= 3; id++ {
		g.replicas = append(g.replicas, start(t, g.net, options(id, g.disks[id], g.net)))
	}
	return g
}

// withGroup runs a test in fake time, in which a busy machine causes no election.
func withGroup(t *testing.T, test func(*testing.T, *group)) {
	synctest.Test(t, func(t *testing.T) { test(t, three(t, time.Millisecond)) })
}

func (g *group) others(r *replica.Replica) []*replica.Replica {
	return slices.DeleteFunc(slices.Clone(g.replicas), func(o *replica.Replica) bool { return o == r })
}

func TestGroup_FollowersRefuseWritesAndNameTheLeader(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		leader := leads(t, g.replicas...)
		id := leader.Status().Leader
		for _, f := range g.others(leader) {
			eventually(t, "follower", func() bool { return f.Status().Leader == id })
			_, err := f.Write(t.Context(), signal("a"))
			if e, ok := errors.AsType[*command.NotLeaderError](err); !ok || e.Leader != id || e.Term == 0 {
				t.Errorf("Write on a follower = %v", err)
			}
		}
	})
}

func TestGroup_AWriteSaysWhoHoldsIt(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		leader := leads(t, g.replicas...)
		res, err := leader.Write(deadline(t), signal("a"))
		if err != nil {
			t.Fatal(err)
		}
		if len(res.Replicated) == 0 || slices.Contains(res.Replicated, leader.Status().Leader) {
			t.Errorf("Replicated = %v, want at least one other member", res.Replicated)
		}
		for _, id := range res.Replicated {
			if last := g.disks[id].LastIndex(); last < res.ID.Index {
				t.Errorf("member %s is said to hold entry %s, its log ends at %d", id, res.ID, last)
			}
		}
	})
}

// Transfers give way to writes of clients, and not to entries that members append on their own. On a follower, clients
// wait for the disk.
func TestGroup_OnlyWritesOfClientsAreLoad(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		leader := leads(t, g.replicas...)
		indexing := command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 1}}})
		for range 10 {
			if _, err := leader.Write(deadline(t), indexing); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := leader.Propose(deadline(t), command.EncodeCheck(0), nil); err != nil {
			t.Fatal(err)
		}
		if _, err := leader.Write(deadline(t), signal("a")); err != nil {
			t.Fatal(err)
		}
		for _, r := range g.replicas {
			eventually(t, "load", func() bool { writes, took, _ := r.Load(); return writes > 0 && took > 0 })
			if writes, _, waiting := r.Load(); writes != 1 || waiting != 0 {
				t.Errorf("member %s counts %d writes, %d waiting, after one write of a client", r.Status().Leader, writes, waiting)
			}
		}
	})
}

func TestGroup_FollowersKnowHowFarTheLeaderIs(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		leader := leads(t, g.replicas...)
		res, err := leader.Write(deadline(t), signal("a"))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range g.others(leader) {
			eventually(t, "word of the leader", func() bool {
				s := f.Status()
				return s.LeaderLast >= res.ID.Index && !s.LeaderContact.IsZero() && s.Durable >= res.ID.Index && s.DurableTerm == res.ID.Term
			})
		}
		s := leader.Status()
		if s.LeaderLast != s.Last || s.LeaderContact.IsZero() || len(s.Progress) != 2 {
			t.Errorf("Status of the leader = %+v", s)
		}
	})
}

// A leader that is cut off acknowledges no write and no linearizable read, and the others continue with a new leader.
func TestGroup_AnIsolatedLeaderAcknowledgesNothing(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		id := old.Status().Leader
		g.net.isolate(id, true)
		ctx, cancel := context.WithCancel(t.Context())
		lost := write(ctx, old, "lost")
		reads := make(chan error, 1)
		go func() {
			_, err := old.ReadIndex(ctx)
			reads <- err
		}()
		now := leads(t, g.others(old)...)
		if _, err := now.Write(deadline(t), signal("kept")); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-reads:
			t.Errorf("an isolated leader answered a read index: %v", err)
		default:
		}
		g.net.isolate(id, false)
		got := <-lost
		_, refused := errors.AsType[*command.NotLeaderError](got.err) // it noticed before it proposed
		if !refused && got.err != replica.ErrLost {
			t.Errorf("a write of the isolated leader ended with %v, want ErrLost", got.err)
		}
		if err := <-reads; err != nil {
			t.Errorf("the read that waited ended with %v", err)
		}
		cancel()
		for id, d := range g.disks {
			eventually(t, "agreement", func() bool { return d.count("kept") == 1 })
			if d.count("lost") != 0 {
				t.Errorf("member %s applied a write that was answered with: nothing happened", id)
			}
		}
	})
}

// A leader that steps down had contact with a leader until then: itself.
func TestGroup_AFormerLeaderHadContact(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		began := time.Now()
		g.net.isolate(old.Status().Leader, true)
		eventually(t, "the leader to step down", func() bool { return old.Status().State != raft.StateLeader })
		if s := old.Status(); s.LeaderContact.Before(began) || s.LeaderLast != s.Last {
			t.Errorf("last contact at %s, with a leader at %d; want one after %s, at %d", s.LeaderContact, s.LeaderLast, began, s.Last)
		}
	})
}

func TestGroup_TransfersLeadership(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		to := ident.MemberID(1)
		if old.Status().Leader == to {
			to = 2
		}
		old.Transfer(to, api.Succession{})
		next := g.replicas[to-1]
		eventually(t, "transfer", func() bool { return next.Status().State == raft.StateLeader })
	})
}

// Whatever is cut off and whenever: what was acknowledged is on every member exactly once, what was
// refused is nowhere, what is unknown is there at most once; and a linearizable read that began
// after an acknowledgement sees the write, wherever it is asked.
func TestGroup_AcknowledgedWritesSurvive(t *testing.T) {
	testenv.Slow(t)
	g := three(t, 0) // in real time, because the writers never wait
	leads(t, g.replicas...)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var (
		wg    sync.WaitGroup
		acked atomic.Int64
		mu    sync.Mutex
		fates = map[string]string{}
	)
	done := make(chan struct{})
	for c := range 8 {
		wg.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				item := fmt.Sprintf("%d/%d", c, i)
				short, stop := context.WithTimeout(ctx, 300*time.Millisecond)
				_, err := g.replicas[(c+i)%3].Write(short, signal(item))
				stop()
				fate := "none"
				if err == nil {
					fate = "done"
					acked.Add(1)
				} else if _, ok := errors.AsType[*command.UnknownOutcomeError](err); ok {
					fate = "unknown"
				}
				if fate != "none" || err == replica.ErrLost || i%8 == 0 {
					mu.Lock()
					fates[item] = fate
					mu.Unlock()
				}
				reader := ident.MemberID(i%3 + 1)
				if fate == "done" && i%4 == 0 {
					short, stop := context.WithTimeout(ctx, time.Second)
					index, err := g.replicas[reader-1].ReadIndex(short)
					if err == nil {
						err = g.replicas[reader-1].WaitApplied(short, index)
					}
					stop()
					if err == nil && g.disks[reader].count(item) != 1 {
						t.Errorf("member %s served a linearizable read at %d without %s", reader, index, item)
					}
				}
			}
		})
	}
	for round := range 6 {
		target := acked.Load() + 50
		eventually(t, "progress", func() bool { return acked.Load() >= target })
		victim := ident.MemberID(slices.Index(g.replicas, leads(t, g.replicas...)) + 1)
		if round%2 == 1 {
			victim = victim%3 + 1 // a follower
		}
		g.net.isolate(victim, true)
		rest := slices.Clone(g.replicas)
		rest = slices.Delete(rest, int(victim)-1, int(victim))
		leads(t, rest...)
		target = acked.Load() + 50
		eventually(t, "progress of the majority", func() bool { return acked.Load() >= target })
		g.net.isolate(victim, false)
	}
	close(done)
	wg.Wait()
	last := writeLast(t, g.replicas...)
	for id, d := range g.disks {
		eventually(t, "agreement", func() bool { return d.Position().Applied.Index >= last.Index })
		for item, fate := range fates {
			switch n := d.count(item); {
			case fate == "done" && n != 1, fate == "none" && n != 0, fate == "unknown" && n > 1:
				t.Errorf("member %s holds %s %d times, its outcome was %s", id, item, n, fate)
			}
		}
	}
	t.Logf("%d acknowledged", acked.Load())
}

// writeLast commits an entry after all earlier ones. In real time, the leader can change at any moment.
func writeLast(t *testing.T, rs ...*replica.Replica) (id ident.EntryID) {
	t.Helper()
	eventually(t, "last write", func() bool {
		res, err := leads(t, rs...).Write(deadline(t), signal("last"))
		id = res.ID
		return err == nil
	})
	return id
}
