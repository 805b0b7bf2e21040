//go:build full || soak

package operator

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

const (
	needsHosts  = "it manages the files and services of real hosts; the stage hosts runs it"
	onlyLocally = "it changes only a file on the operator's machine"
)

// leftOut gives the reason why a command, or a group of commands, has no action in the crossing test.
var leftOut = map[string]string{
	"backup restore-step": needsHosts,
	"bundle":              needsHosts,
	"certificates":        needsHosts,
	"config":              needsHosts,
	"hosts":               needsHosts,
	"init":                needsHosts,
	"keys":                needsHosts,
	"members add":         needsHosts,
	"rotate":              needsHosts,
	"start":               needsHosts,
	"context":             onlyLocally,
	"bench":               "its closed loop would never let fake time advance",
	"drill":               "it runs other commands and its own load; the stage drills runs it",
	"faults":              "it signals the processes of a local drill; histories inject the same faults directly",
	"fleet forget":        "it changes the event hub, which no history uses",
	"members scale":       "it needs a StatefulSet's member names, and only combines members demote, promote and remove",
}

// changingCommands returns the names of the commands under cmd that can change something.
func changingCommands(cmd *cobra.Command) (names []string) {
	impact, ok := ctl.ImpactOf(cmd)
	if ok && impact != ctl.ImpactRead || ctl.ChangingFlag(cmd) != "" {
		names = append(names, strings.TrimPrefix(cmd.CommandPath(), "tidalctl "))
	}
	for _, child := range cmd.Commands() {
		names = append(names, changingCommands(child)...)
	}
	return names
}

func TestActions_CoverEveryCommandThatChangesSomething(t *testing.T) {
	streams, _, _ := iostreams.Test()
	root := ctl.NewRoot(&ctl.Factory{IO: streams, Env: func(string) string { return "" }}, verbs.All)

	needed := map[string]bool{}
	for _, name := range changingCommands(root) {
		group, _, _ := strings.Cut(name, " ")
		hasAction := slices.ContainsFunc(actions(), func(a action) bool { return a.name == name })
		switch {
		case hasAction:
		case leftOut[name] != "":
			needed[name] = true
		case leftOut[group] != "":
			needed[group] = true
		default:
			t.Errorf("tidalctl %s needs an entry in actions, or a reason in leftOut", name)
		}
	}

	for name := range leftOut {
		if !needed[name] {
			t.Errorf("leftOut does not need its entry for %s", name)
		}
	}
}
