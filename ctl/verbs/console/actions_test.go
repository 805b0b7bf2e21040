package console

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestActions_FitTheState(t *testing.T) {
	testenv.Slow(t)
	const name = "ap-south"
	row := func(edit func(*api.Region)) func(*api.Status) {
		return func(s *api.Status) { edit(scenes.Row(s, name)) }
	}
	lose := func(names ...string) func(*api.Status) {
		return func(s *api.Status) {
			for _, name := range names {
				scenes.Lose(s, name, "refused", 0)
			}
		}
	}
	tool := toolAt(t, nil)
	for state, c := range map[string]struct {
		kind   string
		change func(*api.Status)
		want   []string
	}{
		"follower":        {"member", lose(), []string{makeLeader, why, drain, verify, reconcile, makeNonVoter, isolate, reseed, replace, remove}},
		"leader":          {"member", row(func(r *api.Region) { r.IsLeader = true }), []string{why, drain, verify, reconcile, makeNonVoter, isolate, reseed, replace, remove}},
		"another is dead": {"member", lose("us-west"), []string{makeLeader, why, verify, reconcile, makeNonVoter, reseed, replace, remove}},
		"dead":            {"member", lose(name), []string{why, replace, makeNonVoter, remove}},
		"no majority":     {"member", lose(name, "us-west"), []string{why}},
		"quarantined":     {"member", row(func(r *api.Region) { r.Quarantine = &api.Quarantine{} }), []string{showQuarantine, why, reseed, replace, remove}},
		"empty disk":      {"member", func(s *api.Status) { scenes.Because(s, api.HealthDegraded, api.ReasonEmpty, name, "") }, []string{why, replace, remove}},
		"learner":         {"member", row(func(r *api.Region) { r.Role = api.RoleLearner }), []string{why, makeVoter, remove}},
		"non-voter":       {"member", row(func(r *api.Region) { r.Role = api.RoleNonVoter }), []string{why, makeVoter, verify, reconcile, isolate, reseed, replace, remove}},
		"removed":         {"member", row(func(r *api.Region) { r.Role = api.RoleRemoved }), nil},
		"isolated":        {"member", row(func(r *api.Region) { r.Partitioned, r.Faults = true, []api.Fault{{}} }), []string{heal, why, makeNonVoter, remove}},
		"feed":            {"feed", lose(), []string{"feeds pause", "feeds resume", "feeds rewind", "feeds remove"}},
		"feed, no leader": {"feed", func(s *api.Status) { s.Leader = nil }, nil},
		"no fault":        {"operation", lose(), []string{runDrill}},
	} {
		s := scenes.Status(scenes.Members(3), 0)
		c.change(&s)
		var got []string
		for _, a := range tool.Actions(c.kind, name, []string{name}, &s) {
			cmd, _, _ := tool.tree().Find(strings.Fields(a.Line)[1:])
			got = append(got, strings.TrimPrefix(cmd.CommandPath(), "tidalctl "))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", state, got, c.want)
		}
	}
}

// A new action for members would otherwise be offered for a dead one, too.
func TestActions_EachChangeOfAMemberHasARule(t *testing.T) {
	for _, a := range ctl.ActionsOn(toolAt(t, nil).tree(), "member") {
		command := strings.TrimPrefix(a.Command.CommandPath(), "tidalctl ")
		if impact, _ := ctl.ImpactOf(a.Command); impact != ctl.ImpactRead && command != heal && !slices.Contains(needsLeader, command) {
			t.Errorf("memberCommands does not decide on %s", command)
		}
	}
}
