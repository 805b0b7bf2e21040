package forecast

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func withDrains(p Picture, members ...string) Picture {
	for _, name := range members {
		p.Drains = append(p.Drains, api.Drain{Member: name, By: "ann"})
	}
	return p
}

// withLearner returns p with a learner named "new".
func withLearner(p Picture) Picture {
	learner := Sound("new", false)
	learner.Learner = true
	p.Members = append(p.Members, learner)
	return p
}

func TestResult_Objections(t *testing.T) {
	firewall := []api.BadLink{down("new", "b"), down("b", "new"), down("new", "c"), down("c", "new")}
	for name, c := range map[string]struct {
		picture    Picture
		change     Change
		code, says string
	}{
		"a drain":                     {cluster(3), Drain("b"), "", ""},
		"a drain beside a dead voter": {withStopped(cluster(3), "c"), Drain("b"), api.CheckQuorum, "so writes would stop"},
		"a drain of the only replica": {withShard(cluster(3), "b"), Drain("b"), api.CheckShards, "b has the only readable replica"},

		"two drains of three voters": {withDrains(cluster(3), "c"), Drain("b"), api.CheckDrained, "c is drained by ann; without the drained members, this change would stop writes"},
		"two drains of five voters":  {withDrains(cluster(5), "c"), Drain("b"), "", ""},
		"a repeated drain":           {withDrains(cluster(3), "b"), Drain("b"), "", ""},
		"two drains of one shard":    {withDrains(withShard(cluster(5), "b", "c"), "c"), Drain("b"), api.CheckDrained, "shard 1 without a readable replica"},

		"a removal beside a drain":                 {withDrains(cluster(3), "c"), Removal("b", ""), api.CheckDrained, "would stop writes"},
		"a removal of the drained member":          {withDrains(cluster(3), "c"), Removal("c", ""), "", ""},
		"a removal of a dead voter beside a drain": {withDrains(withStopped(cluster(3), "b"), "c"), Removal("b", ""), "", ""},

		"a promotion":                        {withLearner(cluster(3)), Change{Promoted: "new"}, "", ""},
		"a promotion beside a dead voter":    {withLearner(withStopped(cluster(3), "c")), Change{Promoted: "new"}, "", ""},
		"a promotion behind a firewall":      {withLearner(cluster(3, firewall...)), Change{Promoted: "new"}, api.CheckLinks, "could lose 0 instead of 1"},
		"a firewall that a dead voter hides": {withLearner(withStopped(cluster(3, firewall...), "c")), Change{Promoted: "new"}, api.CheckLinks, "could lose 0"},
	} {
		got, isRefused := Blocker(Of(c.picture, c.change).Checks(), nil)
		if isRefused != (c.code != "") || got.Code != c.code || !strings.Contains(got.Detail, c.says) {
			t.Errorf("%s: the objection is %+v, want %q with %q", name, got, c.code, c.says)
		}
	}
}

func TestBlocker_OnlySkipsOverridableChecks(t *testing.T) {
	checks := []api.Check{{Code: "first", Overridable: true}, {Code: "second"}}
	if got, _ := Blocker(checks, []string{"first", "second"}); got.Code != "second" {
		t.Errorf("the blocker is %+v, want the second check", got)
	}
}

// Whatever sequence of drains the check permits, stopping all of those members must leave writes and shards available.
func TestDrains_ThatPassAreSafeTogether(t *testing.T) {
	for voters := 1; voters <= 7; voters++ {
		p := cluster(voters)
		all := names(p.Members)
		for first := range voters {
			p = withShard(p, slices.Compact([]string{all[first], all[(first+2)%voters]})...)
		}

		for _, name := range slices.Backward(all) {
			if len(Of(p, Drain(name)).Objections()) == 0 {
				p = withDrains(p, name)
			}
		}

		stopped := p.withStopped(p.Drains)
		outlook := stopped.settle(stopped.Leader, false).outlook()
		if len(outlook.Writers) == 0 || len(outlook.LostShards) > 0 || voters >= 3 && len(p.Drains) == 0 {
			t.Errorf("%d voters permit the drains %+v, and then %s", voters, p.Drains, outlook.Text)
		}
	}
}

func TestDrain_DoesNotCoverTheReplacementOfALostDisk(t *testing.T) {
	t.Parallel()
	for _, oldRuns := range []bool{false, true} {
		old := Member{Name: "c", ID: "3", Voter: true, Runs: oldRuns, Stores: oldRuns, Serves: oldRuns, InTime: oldRuns, Down: !oldRuns}
		learner := Sound("c", false)
		learner.ID = "4"
		learner.Learner = true

		p := cluster(2)
		p.Members = append(p.Members, old, learner)
		p.Drains = []api.Drain{{Member: "c", MemberID: "3", By: "ann"}}

		checks := Of(p, Change{Promoted: "c"}).Checks()
		mentionsDrain := slices.ContainsFunc(checks, func(c api.Check) bool { return c.Code == api.CheckDrained })
		if mentionsDrain != oldRuns {
			t.Errorf("the drained process runs: %t; the checks are %+v", oldRuns, checks)
		}
	}
}

func TestOf_CanLoseCountsDrainedMembersAsDown(t *testing.T) {
	for name, c := range map[string]struct {
		picture Picture
		want    int
	}{
		"one of three":          {withDrains(cluster(3), "c"), 0},
		"one of five":           {withDrains(cluster(5), "c"), 1},
		"the leader of five":    {withDrains(cluster(5), "a"), 1},
		"one of five, twice":    {withDrains(cluster(5), "c", "c"), 1},
		"one that has stopped":  {withDrains(withStopped(cluster(5), "c"), "c"), 1},
		"one of a shard's pair": {withDrains(withShard(cluster(5), "b", "c"), "c"), 0},
	} {
		if got := Of(c.picture, Change{}).Now.Quorum.Spare; got != c.want {
			t.Errorf("%s: can lose %d, want %d", name, got, c.want)
		}
	}
}
