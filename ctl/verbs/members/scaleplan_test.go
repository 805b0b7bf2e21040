package members

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// statusOf returns a cluster with three sound voters and the given members, each as NAME:ROLE with any of :down, :copy
// (it has a copy of a shard) and :holds (it is a non-voter that should have some).
func statusOf(members ...string) scaleState {
	s := api.Status{Leader: new("db-0"), Consistent: true, Term: 2, Health: api.Health{Level: api.HealthOK}, Quorum: api.Quorum{Voters: 3, Up: 3, Needed: 2, Spare: 1}}
	holders := map[string]bool{}
	for _, m := range append([]string{"db-0:voter", "db-1:voter", "db-2:voter"}, members...) {
		fields := strings.Split(m, ":")
		r := api.Region{Name: fields[0], Role: fields[1], Reachable: !strings.Contains(m, ":down"), Ready: new(true)}
		holders[r.Name] = strings.Contains(m, ":holds")
		if !r.Reachable {
			s.Health = api.Health{Level: api.HealthDegraded, Reasons: []api.Reason{{Code: api.ReasonUnreachable, Member: r.Name}}}
		}
		if strings.Contains(m, ":copy") {
			s.Shards = append(s.Shards, api.Shard{Copies: []api.ShardCopy{{Member: r.Name, State: api.CopyReady}}})
		}
		s.Regions = append(s.Regions, r)
	}
	return scaleState{Status: s, holders: holders}
}

func TestScaleGoal_Steps(t *testing.T) {
	t.Parallel()
	sets := func(voters, nonVoters int) []memberSet {
		return []memberSet{{"db", voters, true}, {"db-non-voter", nonVoters, false}}
	}
	before, after := scaleGoal{sets: sets(3, 0), prepare: true}, scaleGoal{sets: sets(3, 0)}
	rollback := scaleGoal{sets: sets(3, 0), prepare: true, anyHealth: true}
	leaderless := func(s scaleState) scaleState {
		s.Leader = nil
		return s
	}
	for _, c := range []struct {
		name   string
		goal   scaleGoal
		status scaleState
		want   string
	}{
		{"nothing changes", after, statusOf(), ""},
		{"surplus voters are demoted, the last one first", before, statusOf("db-3:voter", "db-4:voter"), "demote db-4, demote db-3"},
		{"a demoted member may stop", before, statusOf("db-3:non_voter"), ""},
		{"but not before its shards have moved", before, statusOf("db-3:non_voter:copy"), "wait db-3"},
		{"a non-voter gives up its shards too", before, statusOf("db-non-voter-0:non_voter:holds:copy"), "demote db-non-voter-0"},
		{"a surplus learner is about to vote", before, statusOf("db-3:learner"), "wait db-3"},
		{"a member that runs is never removed", after, statusOf("db-3:non_voter", "db-non-voter-0:non_voter"), "wait db-3, wait db-non-voter-0"},
		{"a member that has stopped is removed", after, statusOf("db-3:non_voter:down"), "remove db-3, wait"},
		{"an interrupted shrink does not block the next change", before, statusOf("db-3:voter:down"), "remove db-3, wait"},
		{"a member that stays is not removed, and delays a demotion", scaleGoal{sets: sets(4, 0), prepare: true}, statusOf("db-3:voter:down", "db-4:voter"), "wait, demote db-4"},
		{"a rollback ignores the health", rollback, statusOf("other:voter:down", "db-3:voter"), "demote db-3"},
		{"new members are not expected yet", scaleGoal{sets: sets(5, 1), prepare: true}, statusOf(), ""},
		{"new members must join", scaleGoal{sets: sets(5, 1)}, statusOf("db-3:learner"), "wait db-3, wait db-4, wait db-non-voter-0"},
		{"a shrink that was given up is undone", scaleGoal{sets: sets(4, 1)}, statusOf("db-3:non_voter", "db-non-voter-0:non_voter"), "promote db-3"},
		{"other names are left alone", after, statusOf("db-03:voter", "db-+4:voter", "db--5:voter", "db-eu-7:voter", "7:voter"), ""},
		{"no member is removed by the status of a minority", after, leaderless(statusOf("db-3:voter:down")), "wait"},
		{"a rollback needs no leader", rollback, leaderless(statusOf()), ""},
		{"unless it stops voters", rollback, leaderless(statusOf("db-3:voter")), "wait"},
	} {
		var got []string
		for _, step := range c.goal.steps(c.status) {
			got = append(got, strings.TrimSpace(step.Action+" "+step.Member))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: the steps are %q, want %q", c.name, got, c.want)
		}
	}
}

func TestScaleGoal_RefusesTheNameOfAnotherSet(t *testing.T) {
	t.Parallel()
	for name, fits := range map[string]bool{"db": true, "d": false, "tidal": false} {
		if err := (scaleGoal{sets: []memberSet{{name, 3, true}}}).fits(statusOf().Status); (err == nil) != fits {
			t.Errorf("the set %s: %v", name, err)
		}
	}
}
