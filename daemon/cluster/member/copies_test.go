package member

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// reportCopies reports to the other members how far the copies of n are.
func (n *node) reportCopies() {
	if n.m.Copies().Placement().Version == 0 {
		return
	}
	for _, o := range n.lab.nodes {
		if o != n && n.lab.open(n, o) {
			o.m.Handler().Copied(n.id(), n.m.Copies().Reports())
		}
	}
}

// shard makes the collection clips with a single shard, and returns the members that hold it. They have stored the item "old".
func (l *lab) shard() (holders []*node) {
	l.t.Helper()
	l.run(2 * time.Second)
	l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginActivate(ident.CapShards) })
	l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginPlace(reconfig.ShardOptions{Count: 1})
	})
	l.take(command.Collection{Name: "clips", Schema: entity.DefaultCollection().Schema, Sharded: true})
	l.clip("old")
	l.take(command.Signal{Collection: "clips", Item: "old", Type: "view", User: "u", Milli: 1000})
	l.take(command.Embedding{Collection: "clips", Item: "old", Vector: []byte{0, 0, 128, 63}})
	l.run(2 * time.Second)
	for _, n := range l.nodes {
		n.flush()
		if n.m.Copies().Flush(); n.hasClips("old") {
			holders = append(holders, n)
		}
	}
	return holders
}

func (l *lab) clip(id string) {
	l.t.Helper()
	l.take(command.Item{Collection: "clips", ID: id, Attrs: []byte(`{"title":"Heat"}`)})
}

// hasClips reports whether the copy of n serves these items.
func (n *node) hasClips(ids ...string) bool {
	return n.m.Copies().Read(context.Background(), 1, 0, 0, func(view *state.View) error {
		c, err := query.Collection(view, "clips")
		if err != nil {
			return err
		}
		for _, id := range ids {
			if _, ok, _ := query.ItemOf(view, c, id, 0, query.Pending{}); !ok {
				return &query.NoItemError{ID: id}
			}
		}
		return nil
	}) == nil
}

// The copy of a quarantined survivor continues, wherever it was when the power failed.
func TestCopies_ContinueAfterARecovery(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name           string
		ahead, logLost bool
		want           []string
	}{
		{"behind the state", false, false, []string{"old", "last", "new"}},
		{"behind the state, without the log", false, true, []string{"old", "new"}},
		{"ahead of the state, without the log", true, true, []string{"old", "last", "new"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLab(t, "n1", "n2", "n3")
			x := l.shard()[0]
			for range 20 {
				l.clip("last")
			}
			l.run(2 * time.Second)
			if tc.ahead {
				x.m.Copies().Flush()
			} else {
				x.flush()
			}
			x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseCommittedMissing, "what was found", nil)
			for _, n := range l.nodes {
				n.losePower()
			}
			if tc.logLost {
				x.damage("/data/groups/0/log-000001", "")
			}
			x.start()
			if _, err := x.m.Recover(t.Context(), x.plan()); err != nil {
				t.Fatal(err)
			}
			x.open()
			l.clip("new")
			l.until("the copy to have all items", func() bool { return x.hasClips(tc.want...) })
			x.losePower()
			x.start()
			l.until("the same after a restart", func() bool { return x.hasClips(tc.want...) })
		})
	}
}

// The survivor has lost its log, and the other member that stays is behind.
func TestCopies_ContinueAfterARecoveryThatKeepsAnotherHolder(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3", "n4", "n5")
	holders := l.shard()
	x, kept := holders[0], holders[1]
	kept.stop()
	l.run(5 * time.Second)
	l.clip("last")
	l.run(2 * time.Second)
	x.flush()
	x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseCommittedMissing, "what was found", nil)
	for _, n := range l.nodes {
		if n != kept {
			n.losePower()
		}
	}
	x.damage("/data/groups/0/log-000001", "")
	x.start()
	kept.start()
	if _, err := x.m.Recover(t.Context(), x.plan(kept)); err != nil {
		t.Fatal(err)
	}
	x.open()
	l.run(10 * time.Second)
	l.clip("new")
	l.until("both copies to have the items", func() bool { return x.hasClips("old", "new") && kept.hasClips("old", "new") })
}

// damage flips a bit near the start of the files in dir that have this suffix.
func (n *node) damage(dir, suffix string) {
	n.lab.t.Helper()
	for _, f := range n.fs.Files(dir) {
		if info, err := n.fs.Stat(f); err == nil && info.Size() > 20 && strings.HasSuffix(f, suffix) {
			if err := n.fs.Flip(f, 20, 0); err != nil {
				n.lab.t.Fatal(err)
			}
		}
	}
}

func TestCopies_ThatAScrubFindsDamagedAreFetchedAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	x := l.shard()[0]
	sound := func() bool {
		x.m.Copies().Scrub(t.Context(), 0)
		return len(x.m.Copies().Reports()) == 1
	}
	if !sound() {
		t.Fatal("a scrub has taken a sound copy out of service")
	}
	if x.damage("/data/shards/1", ".sst"); sound() {
		t.Fatal("a scrub has not found the damage")
	}
	l.clip("new")
	l.until("a sound copy", func() bool { return x.hasClips("old", "new") && sound() })
}

func TestCopies_ServeAfterAScrubThatCouldNotOpenAFile(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	x, failed := l.shard()[0], false
	x.fs.SetFault(func(op simfs.Op) (f simfs.Fault) {
		if op.Kind == simfs.OpOpen && strings.HasSuffix(op.Path, ".sst") {
			f.Err, failed = syscall.EMFILE, true
		}
		return f
	})
	x.m.Copies().Scrub(t.Context(), 0)
	x.fs.SetFault(nil)
	l.clip("new")
	l.until("the copy to have all items", func() bool { return failed && x.hasClips("old", "new") })
}

func TestCopies_ServeUntilTheyAreFetchedAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	holders := l.shard()
	x := holders[0]
	holders[1].stop()
	done := x.m.Copies().Refetch(1)
	l.run(5 * time.Second)
	l.clip("new")
	if l.run(2 * time.Second); done() || !x.hasClips("old", "new") {
		t.Fatalf("the last copy does not serve; replaced: %t", done())
	}
	holders[1].start()
	l.until("a new copy", func() bool { return done() && x.hasClips("old", "new") })
}

// lonelyCopy returns a cluster with one copy of each shard, and the member that held the only shard. That is stopped.
func lonelyCopy(t *testing.T) (*lab, *node) {
	l := newLab(t, "n1", "n2", "n3")
	l.policy.ShardCopies = 1
	for _, n := range l.nodes {
		n.stop()
		n.start()
	}
	x := l.shard()[0]
	x.stop()
	l.run(l.policy.ReplaceGrace + 5*time.Second)
	return l, x
}

func TestCopies_TheLastOneKeepsItsMember(t *testing.T) {
	t.Parallel()
	l, x := lonelyCopy(t)
	refused := func(begin func(*reconfig.Coordinator, string, reconfig.RemoveOptions) (*reconfig.Request, error), o reconfig.RemoveOptions) bool {
		t.Helper()
		_, err := l.do(func(m *Member) (*reconfig.Request, error) { return begin(m.Changes(), x.name, o) }).Change()
		if e, ok := errors.AsType[*membership.UnsafeError](err); err != nil && (!ok || e.Failed.Code != api.CheckLastCopy) {
			t.Fatal(err)
		}
		return err != nil
	}
	remove, replace := (*reconfig.Coordinator).BeginRemove, (*reconfig.Coordinator).BeginReplace
	got := []bool{
		refused(replace, reconfig.RemoveOptions{}),
		refused(remove, reconfig.RemoveOptions{}),
		refused(remove, reconfig.RemoveOptions{Plan: overriding(membership.GateRest)}),
		refused(remove, reconfig.RemoveOptions{Plan: overriding(membership.GateRest, api.CheckLastCopy)}),
	}
	if want := []bool{true, true, true, false}; !slices.Equal(got, want) {
		t.Errorf("refused: %v, want %v", got, want)
	}
}

// While the last copy is away, a member joins by a snapshot and becomes the leader. Its log has what the copy needs.
func TestCopies_TheLastOneContinuesUnderALeaderThatJoinedMeanwhile(t *testing.T) {
	t.Parallel()
	l, x := lonelyCopy(t)
	l.clip("new")
	short := l.machine("n4")
	l.join(short, membership.Candidate{})
	l.voters("n1", "n2", "n3", "n4")
	l.leader().replica.Transfer(short.id(), api.Succession{})
	l.until("another leader", func() bool { return l.leading() == short })
	x.start()
	l.until("the copy to have all items", func() bool { return x.hasClips("old", "new") })
}
