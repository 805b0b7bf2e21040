package member

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/testenv"
)

// shardLab is a lab with one shard. Its logs are compacted as early as the shard allows.
type shardLab struct {
	*lab
	a, b, c *node    // a and b hold the shard, and a is the leader
	items   []string // that were acknowledged
}

func newShardLab(t *testing.T, pinBytes int64) *shardLab {
	t.Helper()
	l := &shardLab{lab: newLabWith(t, lifecycle.Retention{LogBytes: 1, PinBytes: pinBytes, ArtifactTTL: time.Second}, "n1", "n2", "n3"), items: []string{"old"}}
	holders := l.shard()
	l.a, l.b = holders[0], holders[1]
	l.c = l.nodes[slices.IndexFunc(l.nodes, func(n *node) bool { return !slices.Contains(holders, n) })]
	l.lead(l.a)
	l.settle()
	return l
}

func (l *shardLab) lead(n *node) {
	l.t.Helper()
	if leader := l.leader(); leader != n {
		leader.replica.Transfer(n.id(), api.Succession{})
	}
	l.until(n.name+" to be the leader", func() bool { return l.leading() == n })
}

// settle lets the members store what they have applied, and drop what the leader releases.
func (l *shardLab) settle() {
	for range 3 {
		l.run(time.Second)
		for _, n := range l.nodes {
			if n.replica == nil {
				continue
			}
			n.flush()
			n.m.Copies().Flush()
			if leader := l.leading(); leader != nil && l.open(leader, n) && !n.keepsLog {
				n.m.Handler().Pinned(leader.id(), leader.m.Handler().Pins())
			}
		}
	}
	l.run(time.Second)
}

// grow writes about 160 KB to the shard, which fills more than two segments of the log.
func (l *shardLab) grow() {
	l.t.Helper()
	for range 10 {
		id := fmt.Sprint("clip", len(l.items))
		l.take(command.Item{Collection: "clips", ID: id, Attrs: fmt.Appendf(nil, `{"pad":"%16000s"}`, "")})
		l.items = append(l.items, id)
	}
	l.settle()
}

func (l *shardLab) placed() []ident.MemberID { return l.leader().m.Copies().Placement().Members(1) }

func (l *shardLab) complete(n *node) {
	l.t.Helper()
	l.until(n.name+" to have all items", func() bool { return n.hasClips(l.items...) })
}

// loseCopy stops n and deletes its copy.
func (n *node) loseCopy() {
	n.lab.t.Helper()
	n.stop()
	if err := errors.Join(n.fs.RemoveAll("/data/shards/1"), durable.SyncDir(n.fs, "/data/shards")); err != nil {
		n.lab.t.Fatal(err)
	}
}

func TestRetention_ACopyThatIsAwayHoldsTheLogBack(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.grow()
	next := l.b.status().Applied + 1
	if first := l.c.replica.FirstIndex(); first <= l.a.m.Copies().Placement().Begin().Index+1 {
		t.Fatalf("the log still begins at index %d, although both copies have stored it", first)
	}
	l.b.stop()
	l.grow()
	for _, n := range []*node{l.a, l.c} {
		if first := n.replica.FirstIndex(); first > next {
			t.Errorf("the log of %s begins at index %d, and only one copy has the entries from %d on", n.name, first, next)
		}
	}
	l.a.wipe()
	l.b.start()
	l.complete(l.b)
}

func TestRetention_AnotherMemberTakesOverBeforeTheLogIsFull(t *testing.T) {
	t.Parallel()
	// The log is measured in segments of 64 KiB, so grow has to exceed half of the limit by a whole one.
	l := newShardLab(t, 176<<10)
	gone, next := l.b.id(), l.b.status().Applied+1
	l.b.stop()
	l.grow()
	l.until("the copy to move, long before recopy_after", func() bool { return !slices.Contains(l.placed(), gone) })
	l.complete(l.c)
	if l.settle(); l.a.replica.FirstIndex() <= next || l.a.m.Copies().Refused() != nil {
		t.Errorf("with two copies, the log begins at index %d and refuses %v", l.a.replica.FirstIndex(), l.a.m.Copies().Refused())
	}
	if l.run(5 * time.Second); slices.Contains(l.placed(), gone) {
		t.Error("the member that does not respond got the shard back")
	}
}

func TestRetention_AShardWithTooFewCopiesRefusesWritesWhenTheLogIsFull(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 64<<10)
	l.idle = true // no other member takes the copy over
	next := l.b.status().Applied + 1
	l.b.stop()
	l.grow()
	if got := l.a.m.Copies().Refused()[1]; got != shard.Lost || l.a.replica.FirstIndex() > next {
		t.Fatalf("the pace is %d, and the log begins at index %d; want a refusal, and the entries from %d on", got, l.a.replica.FirstIndex(), next)
	}
	l.b.start()
	l.complete(l.b)
	l.until("the shard to take writes", func() bool { return l.a.m.Copies().Refused() == nil })
}

// A member joins by a snapshot while a copy is away. Then the only two disks that had the latest writes go: one is removed
// in good order, the other is lost.
func TestRetention_ASnapshotComesWithTheLogThatShardsNeed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.grow()
	next := l.b.status().Applied + 1
	l.b.stop()
	l.grow()
	d := l.machine("n4")
	l.join(d, membership.Candidate{})
	l.voters("n1", "n2", "n3", "n4")
	if first := d.replica.FirstIndex(); first > next {
		t.Fatalf("the log of the new member begins at index %d, and the shard needs it from %d on", first, next)
	}
	l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(l.c.name, reconfig.RemoveOptions{Plan: overriding(membership.GateRest)})
	})
	l.c.wipe()
	l.a.wipe()
	l.b.start()
	l.complete(l.b)
}

// The only sound copy is older than the log of its own member. Another member has not dropped its log yet.
func TestRetention_ACopyContinuesFromAnotherLog(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.grow()
	l.c.keepsLog = true
	l.b.stop()
	if err := l.b.fs.CopyTree("/data/shards/1", "/old"); err != nil {
		t.Fatal(err)
	}
	l.b.start()
	next := l.a.status().Applied + 1
	l.grow()
	if first := l.b.replica.FirstIndex(); first <= next {
		t.Fatalf("the log of the holder begins at index %d, want one after %d", first, next)
	}
	l.a.loseCopy()
	l.b.loseCopy()
	if err := l.b.fs.CopyTree("/old", "/data/shards/1"); err != nil {
		t.Fatal(err)
	}
	l.a.start()
	l.b.start()
	l.complete(l.b)
	l.complete(l.a)
}

func TestRetention_DamagedCopiesAreRebuiltFromAWholeLog(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.c.keepsLog = true
	l.grow()
	for _, n := range []*node{l.a, l.b} {
		n.damage("/data/shards/1", ".sst")
		n.m.Copies().Scrub(t.Context(), 0)
	}
	if s := l.a.m.Status(); s.Ready {
		t.Error("a member with a damaged copy is ready")
	}
	l.complete(l.a)
	l.complete(l.b)
	l.until("the member to be ready", func() bool { return l.a.m.Status().Ready })
}

// After a recovery, the members with the copies are no longer in the roster.
func TestRetention_AShardWithoutMembersIsRebuiltFromAWholeLog(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.c.keepsLog = true
	l.grow()
	l.c.m.Copies().Flush()
	l.recoverAlone(l.c)
	l.complete(l.c)
}

func (l *shardLab) recoverAlone(survivor *node) {
	l.t.Helper()
	for _, n := range l.nodes {
		if n != survivor {
			n.stop()
		}
	}
	l.until("the survivor to have no leader", func() bool { return survivor.status().Leader == 0 })
	if _, err := survivor.m.Recover(l.t.Context(), survivor.plan()); err != nil {
		l.t.Fatal(err)
	}
	survivor.open()
	l.leader()
}

func (l *shardLab) reset() reconfig.Change {
	l.t.Helper()
	l.run(6 * time.Second)
	base, err := l.leader().m.Copies().LongestLog(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginActivate(ident.CapReset) })
	c, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginReset(1, base, false) }).Change()
	if err != nil {
		l.t.Fatal(err)
	}
	return c
}

func TestReset_KeepsWhatTheLogStillHas(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.grow()
	l.recoverAlone(l.c)
	l.until("the shard to refuse writes", func() bool { return l.c.m.Copies().Refused()[1] == shard.Lost })
	l.clip("later") // it was accepted just before the leader decided that
	last := l.items[len(l.items)-1]
	if c := l.reset(); c.KeptAfter != l.c.replica.FirstIndex()-1 {
		t.Errorf("the reset keeps the writes after index %d, and the log begins at %d", c.KeptAfter, l.c.replica.FirstIndex())
	}
	l.clip("new")
	l.until("the writes of the log to be in the shard", func() bool { return l.c.hasClips(last, "later", "new") })
	if l.c.hasClips("old") {
		t.Error("the log was not compacted")
	}
	l.until("the shard to take writes", func() bool { return l.c.m.Copies().Refused() == nil })
}

func TestReset_MovesAnOldCopyAside(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.grow()
	l.b.stop()
	l.a.loseCopy()
	l.a.start()
	l.clip("later")
	c := l.reset()
	l.b.start()
	kept := fmt.Sprintf("/data/shards/kept/1-before-%d", c.Index)
	l.until("the old copy to be moved", func() bool { return len(l.b.fs.Files(kept)) > 0 })
	l.until("two new copies", func() bool {
		return len(slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return !n.hasClips("later") || n.hasClips("old") })) == 2
	})
	l.b.stop()
	l.b.start()
	if l.run(3 * time.Second); !slices.ContainsFunc(l.b.fs.Files(kept), func(f string) bool { return strings.HasSuffix(f, ".sst") }) {
		t.Error("a restart has deleted the old copy")
	}
}

func TestReady_MeansThatTheNextDiskMayGo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, tc := range []struct {
		name string
		lose func(*node)
	}{
		{"a lost copy", (*node).loseCopy},
		{"a lost disk", func(n *node) {
			n.wipe()
			n.seeks, n.admitted = true, nil
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			l := newShardLab(t, 1<<30)
			l.grow()
			tc.lose(l.b)
			l.a.noCopies = true
			l.b.start()
			for range 30 * time.Second / labTick {
				if l.step(); l.b.m.Status().Ready {
					t.Fatalf("%s is ready, although the only copy cannot be fetched", l.b.name)
				}
			}
			l.voters("n1", "n2", "n3") // it votes meanwhile
			l.a.noCopies = false
			l.until("the member to be ready", func() bool { return l.b.m.Status().Ready })
			if !l.b.hasClips(l.items...) && !l.c.hasClips(l.items...) {
				t.Fatalf("%s is ready, and only %s has the items", l.b.name, l.a.name)
			}
		})
	}
}

// A restart does not wait for the repair of another member's loss.
func TestReady_AfterARestartAsBefore(t *testing.T) {
	t.Parallel()
	l := newShardLab(t, 1<<30)
	l.b.wipe()
	l.b.seeks = true
	l.b.start()
	l.until("the new disk to be admitted", func() bool { return len(l.c.m.Roster().AllNamed(l.b.name)) == 2 })
	l.b.stop()
	l.idle = true
	l.c.stop()
	l.c.start()
	l.until("the member to be ready", func() bool { return l.c.m.Status().Ready })
}
