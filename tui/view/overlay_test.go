package view_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// overlays draws each thing that lies above a screen, about a member with the given name.
func overlays(c view.Canvas, name string) map[string]string {
	behind := strings.TrimSuffix(strings.Repeat(strings.Repeat(".", c.Width)+"\n", c.Height), "\n")
	keys := []viewmodel.Key{{Key: "enter", Word: "run"}, {Key: "y", Word: "copy"}, {Key: "esc", Word: "cancel"}}
	checks := []api.Check{{Code: "quorum_after", OK: true, Detail: "3 of 4 voters are up, and 3 are needed"}, {Code: "last_copy", OK: true, Detail: "each shard of " + name + " has another copy"}}
	dialog := viewmodel.Dialog{Title: "Remove " + name, Line: "tidalctl members remove " + name + " --confirm=" + name, Waiting: -1, Checks: checks, Name: name, Typed: "eu-w", Keys: keys}
	refused := dialog
	refused.Checks = append(slices.Clip(checks), api.Check{Code: "rest_reachable", Detail: "us-west does not respond, so the cluster would have no majority without " + name})
	refused.Name, refused.Refusal, refused.Try, refused.Keys = "", []string{"The command would be refused."}, []string{"tidalctl why " + name}, keys[1:]
	choices := []viewmodel.Choice{{Name: "Make " + name + " the leader", About: "promote " + name}, {Name: "Remove " + name, About: "members remove " + name}}
	job := viewmodel.Job{Title: "Reseed " + name, Took: 2300 * time.Millisecond, State: viewmodel.StepRuns, Said: "receives 12 MiB of 80 MiB from " + name, Keys: keys[2:]}

	running := viewmodel.Drill{Name: "leader-loss", State: viewmodel.StepRuns, Marks: []viewmodel.Moment{{At: 2 * time.Second, Name: "fault"}}, Steps: []viewmodel.Step{
		{Name: "the cluster is healthy", State: viewmodel.StepPassed}, {Name: "cut " + name + " off", State: viewmodel.StepRuns, Took: 400 * time.Millisecond, Detail: name + " leads"},
		{Name: "no acknowledged write is lost"},
	}}
	for i, count := 0, uint64(0); i <= 50; i++ {
		running.Acknowledged = append(running.Acknowledged, viewmodel.Tally{At: time.Duration(i) * 100 * time.Millisecond, Count: count})
		if i < 20 || i >= 25 {
			count += 35
		}
	}
	passed, failed := running, running
	passed.Marks = append(slices.Clip(running.Marks), viewmodel.Moment{At: 4900 * time.Millisecond, Name: "healed"})
	passed.Steps, passed.State, passed.Result = running.Steps[:1], viewmodel.StepPassed, []string{"Passed: 0 of 1,575 writes lost.", "Writes paused for at most 500ms."}
	failed.Steps = []viewmodel.Step{running.Steps[0], {Name: "no acknowledged write is lost", State: viewmodel.StepFailed}}
	failed.State, failed.Result = viewmodel.StepFailed, []string{"Failed: 3 of 1,575 writes lost.", name + " has too few"}
	running.Acknowledged = running.Acknowledged[:24]
	drill := func(d viewmodel.Drill) string { return strings.Join(c.Drill(d, keys[2:]), "\n") }

	return map[string]string{
		"dialog": c.Dialog(behind, dialog), "dialog that refuses": c.Dialog(behind, refused),
		"dialog that waits": c.Dialog(behind, viewmodel.Dialog{Title: dialog.Title, Line: dialog.Line, Keys: keys[2:]}),
		"menu":              c.Menu(behind, viewmodel.Menu{Title: "member " + name, Choices: choices, Cursor: 1, Filter: name}),
		"prompt":            c.Prompt(behind, viewmodel.Prompt{Before: "why " + name, After: " -o wide", Choices: choices, Cursor: -1}),
		"output":            c.Output(behind, viewmodel.Output{Job: job, Rows: append([]string{"NAME     ROLE"}, c.OutputLine(name+"  voter", viewmodel.Output{})...)}),
		"job":               c.Job(job), "drill": drill(running), "drill that passed": drill(passed), "drill that failed": drill(failed),
	}
}

func TestCanvas_Golden(t *testing.T) {
	for _, size := range [][2]int{{80, 24}, {160, 48}} {
		drawn := overlays(view.Canvas{Width: size[0], Height: size[1], Theme: theme.New(theme.Options{})}, "eu-west")
		var all strings.Builder
		for _, name := range slices.Sorted(maps.Keys(drawn)) {
			fmt.Fprintf(&all, "-- %s\n", name)
			for line := range strings.SplitSeq(drawn[name], "\n") {
				if strings.Trim(line, ".") != "" {
					fmt.Fprintln(&all, line)
				}
			}
		}
		golden(t, fmt.Sprintf("overlays/%dx%d", size[0], size[1]), all.String())
	}
}

func TestCanvas_FitsEveryScreenAndKeepsTextAsText(t *testing.T) {
	for _, name := range []string{"東京\x1b[2J\r\n\u009b", strings.Repeat("long-", 60)} {
		for width := 1; width < 130; width += 7 {
			for _, height := range []int{1, 2, 5, 9, 20, 33} {
				for what, drawn := range overlays(view.Canvas{Width: width, Height: height, Theme: theme.New(theme.Options{})}, name) {
					lines := strings.Split(drawn, "\n")
					if len(lines) > height || strings.ContainsAny(drawn, "\x1b\r\u009b") || slices.ContainsFunc(lines, func(l string) bool { return ansi.StringWidth(l) > width }) {
						t.Fatalf("%s at %dx%d:\n%s", what, width, height, escape(drawn))
					}
				}
			}
		}
	}
}
