package console

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui"
)

// The commands whose place in a menu depends on the state of the cluster.
const (
	why            = "why"
	showQuarantine = "quarantine show"
	heal           = "heal"
	makeLeader     = "promote"
	makeVoter      = "members promote"
	makeNonVoter   = "members demote"
	drain          = "members drain"
	verify         = "verify"
	reconcile      = "reconcile"
	isolate        = "partition"
	reseed         = "reseed"
	replace        = "members replace"
	remove         = "members remove"
	runDrill       = "drill run"
)

// needsLeader lists the menu commands that require a leader and a quorum.
var needsLeader = []string{
	makeLeader, makeVoter, makeNonVoter, drain, verify, reconcile, isolate, reseed, replace, remove, runDrill,
	"feeds pause", "feeds resume", "feeds rewind", "feeds remove",
}

// memberCommands returns the commands that make sense for a member while the cluster has a leader. The first one is harmless,
// or is the cure.
func memberCommands(s *api.Status, r api.Region) []string {
	switch {
	case r.Role == api.RoleRemoved:
		return nil
	case slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool { return x.Code == api.ReasonEmpty && x.Member == r.Name }):
		return []string{why, replace, remove}
	case r.IsDown():
		return []string{why, replace, makeNonVoter, remove}
	case r.Quarantine != nil:
		return []string{showQuarantine, why, reseed, replace, remove}
	case r.Role == api.RoleLearner:
		return []string{why, makeVoter, remove}
	case r.Role == api.RoleNonVoter:
		return []string{why, makeVoter, verify, reconcile, isolate, reseed, replace, remove}
	case r.Partitioned:
		return []string{why, makeNonVoter, remove}
	}
	commands := []string{makeLeader, why, drain, verify, reconcile, makeNonVoter, isolate, reseed, replace, remove}
	return slices.DeleteFunc(commands, func(c string) bool {
		return c == makeLeader && r.IsLeader || (c == isolate || c == drain) && s.Quorum.Up <= s.Quorum.Needed
	})
}

// fitting filters actions to those that apply to the selection in status s, and puts the most useful first.
// Actions that it has no rule for come last.
func fitting(actions []tui.Action, kind, name string, s *api.Status) []tui.Action {
	var first, unfit []string
	if slices.ContainsFunc(s.Regions, func(r api.Region) bool { return len(r.Faults) > 0 }) {
		first = append(first, heal)
	} else {
		unfit = append(unfit, heal)
	}
	if s.Leader == nil || s.Quorum.Up < s.Quorum.Needed {
		unfit = append(unfit, needsLeader...)
	}
	if i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == name }); kind == "member" && i >= 0 {
		first = append(first, memberCommands(s, s.Regions[i])...)
		for _, c := range append([]string{why, showQuarantine}, needsLeader...) {
			if !slices.Contains(first, c) {
				unfit = append(unfit, c)
			}
		}
	}
	var fit []tui.Action
	rest := slices.DeleteFunc(slices.Clone(actions), func(a tui.Action) bool {
		return slices.ContainsFunc(unfit, func(c string) bool { return runs(a, c) })
	})
	for _, c := range first {
		rest = slices.DeleteFunc(rest, func(a tui.Action) bool {
			if runs(a, c) {
				fit = append(fit, a)
			}
			return runs(a, c)
		})
	}
	return append(fit, rest...)
}

// runs reports whether a invokes command.
func runs(a tui.Action, command string) bool {
	return strings.HasPrefix(a.Line+" ", "tidalctl "+command+" ")
}

// questions returns the read-only actions for the named member.
func questions(name string) []tui.Action {
	ask := func(title, command string) tui.Action {
		line := command + " " + words.Command(name)
		return tui.Action{Title: title, About: line, Line: "tidalctl " + line}
	}
	return []tui.Action{ask("Show the checks for "+name, why), ask("Show the quarantine on "+name, showQuarantine)}
}
