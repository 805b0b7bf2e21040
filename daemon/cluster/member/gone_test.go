package member

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/testenv"
)

// shardedFive returns five voters with one shard, the members that hold it, and the others.
func shardedFive(t *testing.T, copies int) (l *lab, holders, others []*node) {
	l = newLab(t, "n1", "n2", "n3", "n4", "n5")
	l.policy.ShardCopies = copies
	for _, n := range l.nodes {
		n.stop()
		n.start()
	}
	holders = l.shard()
	others = slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return slices.Contains(holders, n) })
	return l, holders, others
}

// lose stops members for good, and waits until the leader has missed them for some seconds.
func (l *lab) lose(gone ...*node) {
	for _, n := range gone {
		n.stop()
	}
	l.run(10 * time.Second)
}

// removeAsPredicted removes a member after a dry run with the same options, and returns the check that refuses both, if one does.
func (l *lab) removeAsPredicted(n *node, o reconfig.RemoveOptions) membership.Check {
	l.t.Helper()
	o.Until = l.now.Add(20 * time.Second)
	remove := func(dryRun bool) (reconfig.Change, error) {
		o.DryRun = dryRun
		return l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginRemove(n.name, o) }).Change()
	}
	dry, err := remove(true)
	if err != nil {
		l.t.Fatalf("dry run for %s: %v", n.name, err)
	}
	predicted, refused := membership.Failed(dry.Checks, o.Override...)
	_, err = remove(false)
	if unsafe, ok := errors.AsType[*membership.UnsafeError](err); refused != (err != nil) || refused && (!ok || unsafe.Failed.Code != predicted.Code) {
		l.t.Fatalf("removal of %s: %v, but the dry run predicted %+v", n.name, err, predicted)
	}
	return predicted
}

func (l *lab) mustRemove(n *node, o reconfig.RemoveOptions) {
	l.t.Helper()
	if c := l.removeAsPredicted(n, o); c.Code != "" {
		l.t.Fatalf("removal of %s is refused: %s", n.name, c.Detail)
	}
}

// awaitCopies waits until the shard is placed on so many members, all of which run and have its items.
func (l *lab) awaitCopies(want int) {
	l.t.Helper()
	l.until("the copies to be replaced", func() bool {
		placed := l.leader().m.Copies().Placement().Members(1)
		return len(placed) == want && !slices.ContainsFunc(placed, func(id ident.MemberID) bool {
			return !slices.ContainsFunc(l.nodes, func(n *node) bool { return n.m != nil && n.id() == id && n.hasClips("old") })
		})
	})
}

func TestRemove_GoneMembersInAnyOrder(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, order := range map[string][2]int{"two holders": {1, 2}, "two holders, reversed": {2, 1}, "a holder first": {2, 3}, "a holder last": {3, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, holders, others := shardedFive(t, 3)
			all := slices.Concat(holders, others)
			first, second := all[order[0]], all[order[1]]
			l.lose(first, second)
			l.mustRemove(first, reconfig.RemoveOptions{})
			if slices.Contains(holders, first) {
				l.awaitCopies(3)
			}
			l.mustRemove(second, reconfig.RemoveOptions{})
			l.awaitCopies(3)
		})
	}
}

// No member could take the copy over, so a removal that waited for a move would never end.
func TestRemove_AGoneMemberWhoseCopyCannotMove(t *testing.T) {
	t.Parallel()
	l, holders, _ := shardedFive(t, 4)
	l.lose(holders[2], holders[3])
	l.mustRemove(holders[2], reconfig.RemoveOptions{})
	l.mustRemove(holders[3], reconfig.RemoveOptions{})
	l.awaitCopies(3)
}

func TestRemove_AllHoldersNeedsConsent(t *testing.T) {
	t.Parallel()
	l, holders, _ := shardedFive(t, 2)
	l.lose(holders...)
	if c := l.removeAsPredicted(holders[1], reconfig.RemoveOptions{}); c.Code != api.CheckLastCopy || !strings.Contains(c.Detail, "shard 1") {
		t.Fatalf("the removal is refused by %+v, want last_copy with the shard", c)
	}
	l.mustRemove(holders[1], reconfig.RemoveOptions{Plan: overriding(membership.GateRest, api.CheckLastCopy)})
	l.awaitCopies(2) // from the log
	l.mustRemove(holders[0], reconfig.RemoveOptions{})
}

func TestRemove_AGoneNonVoterWithShards(t *testing.T) {
	t.Parallel()
	l, holders, _ := shardedFive(t, 3)
	l.lose(holders[1], holders[2])
	demotion := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginDemote(holders[1].name, reconfig.DemoteOptions{HoldShards: true})
	})
	if _, err := demotion.Change(); err != nil {
		t.Fatal(err)
	}
	l.mustRemove(holders[1], reconfig.RemoveOptions{})
	l.mustRemove(holders[2], reconfig.RemoveOptions{})
	l.awaitCopies(3)
}

func TestRemove_GoneMembersWhileAReplacementIsPending(t *testing.T) {
	t.Parallel()
	l, holders, _ := shardedFive(t, 3)
	l.lose(holders[1], holders[2])
	l.run(l.policy.ReplaceGrace)
	never := membership.Candidate{Name: holders[1].name, Incarnation: ident.Incarnation{1}, GRPCAddr: "new:1", HTTPAddr: "new:2", Capabilities: ident.Supported}
	if _, err := l.do(func(m *Member) (*reconfig.Request, error) { return m.Changes().BeginJoin(never) }).Admission(); err != nil {
		t.Fatal(err)
	}
	l.mustRemove(holders[1], reconfig.RemoveOptions{})
	l.mustRemove(holders[2], reconfig.RemoveOptions{})
	l.awaitCopies(3)
	if left := l.leader().m.Roster().Members; len(left) != 3 {
		t.Errorf("the roster has %+v, want three members", left)
	}
}

func TestRemove_ALiveHolderBesideAGoneOne(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, copies := range []int{3, 4} { // With four, only the member that is gone could hold the last copy.
		l, holders, _ := shardedFive(t, copies)
		holders = slices.DeleteFunc(holders, func(n *node) bool { return n == l.leader() })
		l.lose(holders[0])
		if c := l.removeAsPredicted(holders[1], reconfig.RemoveOptions{}); c.Code != membership.GateRest {
			t.Fatalf("%d copies: the removal is refused by %+v, want rest_reachable", copies, c)
		}
		l.mustRemove(holders[1], reconfig.RemoveOptions{Plan: overriding(membership.GateRest)})
		l.mustRemove(holders[0], reconfig.RemoveOptions{})
		l.awaitCopies(3)
	}
}

func TestRemove_AFullVoterDoesNotCountAsRemaining(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	followers := slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return n == leader })
	full, healthy := followers[0], followers[1]
	full.stop()
	full.usage = &vfs.DiskUsage{TotalBytes: 10 << 30, AvailBytes: 200 << 20}
	full.start()
	l.until("a full disk", func() bool { return full.m.Disk().Full })
	l.run(3 * time.Second)
	if c := l.removeAsPredicted(healthy, reconfig.RemoveOptions{Plan: overriding(membership.GateRest)}); c.Code != membership.GateNew || !strings.Contains(c.Detail, full.name+" has a full disk") {
		t.Fatalf("the removal is refused by %+v, want new_majority with the full disk", c)
	}
	l.mustRemove(full, reconfig.RemoveOptions{})
}
