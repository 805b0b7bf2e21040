package tui

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// fakeTool knows four commands: "status" reads, "lead NAME" needs a yes, "remove NAME" needs the name, and "refused NAME" fails a check.
type fakeTool struct {
	protected string // the name of a protected context
	ran       func(line string)
	checks    []api.Check // of every dry run that passes
}

func (*fakeTool) Actions(_, name string, _ []string, _ *api.Status) (actions []Action) {
	for _, verb := range []string{"lead", "remove", "refused"} {
		actions = append(actions, Action{Title: verb + " " + name, Line: verb + " " + name})
	}
	return append(actions, Action{Title: "promote " + name, Line: "lead " + name, NotFor: api.RoleVoter})
}

func (*fakeTool) Drills() []Action { return []Action{{Title: "open", Line: "remove "}} }

func (*fakeTool) PastDrills() []viewmodel.PastDrill {
	return []viewmodel.PastDrill{{Name: "checkout", State: viewmodel.StepFailed, Age: 3 * time.Hour, Result: "failed: the leader dies"}}
}

func (*fakeTool) Contexts() ([]Context, error) {
	return []Context{{Name: "broken", Err: errors.New("the key file is missing")}, {Name: "prod"}}, nil
}

func (*fakeTool) Complete(_ context.Context, line string) []viewmodel.Choice {
	if line == "" {
		return []viewmodel.Choice{{Name: "lead"}, {Name: "refused"}, {Name: "remove"}, {Name: "status"}}
	}
	return []viewmodel.Choice{{Name: "us-east"}, {Name: "us-west"}}
}

func (t *fakeTool) Parse(line string) (Command, error) {
	verb, name, _ := strings.Cut(withoutProgram(line), " ")
	plan := Plan{Line: "tidalctl " + line + " --yes", Job: fakeJob{t, line}}
	if t.protected != "" {
		plan.Names = []string{t.protected}
	}
	switch verb {
	case "status", "logs":
		return Command{Line: line, Job: fakeJob{t, line}}, nil
	case "recover":
		if strings.HasPrefix(name, "plan") {
			return Command{Line: line, Job: fakeJob{t, line}}, nil
		}
		plan.Names = append(plan.Names, "us-east")
	case "lead":
	case "remove":
		plan.Names = append(plan.Names, name)
	case "refused":
		plan.Job, plan.Checks, plan.Refusal = nil, []api.Check{{Code: "quorum_after", Detail: "too few voters"}}, []string{"refused"}
	default:
		return Command{}, errors.New("there is no command " + verb)
	}
	return Command{Title: line, Line: "tidalctl " + line, Rehearse: func(context.Context) Plan {
		plan := plan
		if plan.Job != nil {
			plan.Checks = t.checks
		}
		return plan
	}}, nil
}

type fakeJob struct {
	tool *fakeTool
	line string
}

func (j fakeJob) Run(context.Context) { j.tool.ran(j.line) }
func (j fakeJob) Progress() Progress {
	return Progress{State: viewmodel.StepPassed, Said: "done", Lines: []string{"output of " + j.line}}
}

// desk is a console whose commands run when the test says so. Their context has ended, so that timers return at once.
type desk struct {
	console
	pending []func(context.Context) tea.Msg
	ran     []string
	out     bytes.Buffer
}

func newDesk(t *testing.T, edit func(*Options, *fakeTool)) *desk {
	d := &desk{}
	tool := &fakeTool{ran: func(line string) { d.ran = append(d.ran, line) }}
	o := options(sourceFunc(healthy))
	o.Tool, o.Out, o.ExportDir = tool, &d.out, t.TempDir()
	if edit != nil {
		edit(&o, tool)
	}
	d.console = newConsole(o, func(f func(context.Context) tea.Msg) tea.Cmd {
		d.pending = append(d.pending, f)
		return nil
	})
	d.send(tea.WindowSizeMsg{Width: 80, Height: 24})
	sample, _ := healthy(context.Background())
	d.send(sampleMsg{sample: sample})
	return d
}

func TestMenu_LeavesOutWhatTheRoleRulesOut(t *testing.T) {
	for role, want := range map[string]bool{api.RoleVoter: false, api.RoleNonVoter: true} {
		d := newDesk(t, nil)
		sample, _ := healthy(context.Background())
		for i := range sample.Status.Regions {
			sample.Status.Regions[i].Role = role
		}
		d.send(sampleMsg{sample: sample})
		d.send(tea.KeyMsg{Type: tea.KeyRunes, Runes: []rune("a")})
		if screen := d.View(); strings.Contains(screen, "promote ") != want || !strings.Contains(screen, "remove ") {
			t.Errorf("the actions for a %s:\n%s", role, screen)
		}
	}
}

func (d *desk) send(msg tea.Msg) {
	next, _ := d.Update(msg)
	d.console = next.(console)
}

// finish runs the pending command with that index.
func (d *desk) finish(i int) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	f := d.pending[i]
	d.pending = slices.Delete(d.pending, i, i+1)
	if msg := f(ctx); msg != nil {
		d.send(msg)
	}
}

var namedKeys = map[string]tea.KeyType{"enter": tea.KeyEnter, "esc": tea.KeyEsc, "tab": tea.KeyTab, "up": tea.KeyUp, "down": tea.KeyDown, "backspace": tea.KeyBackspace, "space": tea.KeySpace}

func keyOf(name string) tea.KeyMsg {
	if kind, ok := namedKeys[name]; ok && kind != tea.KeySpace {
		return tea.KeyMsg{Type: kind}
	} else if ok {
		return tea.KeyMsg{Type: kind, Runes: []rune{' '}}
	}
	text, pasted := strings.CutPrefix(name, "paste:")
	return tea.KeyMsg{Type: tea.KeyRunes, Runes: []rune(text), Paste: pasted}
}

// press sends keys, and lets every command end before the next one.
func (d *desk) press(keys ...string) {
	for _, name := range keys {
		d.send(keyOf(name))
		for len(d.pending) > 0 {
			d.finish(0)
		}
	}
}

func TestConsole_Keys(t *testing.T) {
	readOnly := func(o *Options, _ *fakeTool) { o.ReadOnly = true }
	protected := func(_ *Options, tool *fakeTool) { tool.protected = "prod" }
	for name, c := range map[string]struct {
		edit  func(*Options, *fakeTool)
		keys  []string
		ran   string
		shows string
	}{
		"an action opens a dialog":        {nil, []string{"j", "a", "enter"}, "", "tidalctl lead us-west --yes"},
		"enter runs it":                   {nil, []string{"j", "a", "enter", "enter"}, "lead us-west", "done"},
		"esc cancels it":                  {nil, []string{"a", "enter", "esc", "enter"}, "", "us-west"},
		"a removal needs the name":        {nil, []string{"j", "a", "remove", "enter", "enter"}, "", "Type us-west to confirm"},
		"a wrong name":                    {nil, []string{"j", "a", "remove", "enter", "us-east", "enter"}, "", "The name does not match"},
		"the right name":                  {nil, []string{"j", "a", "remove", "enter", "us-westt", "backspace", "enter"}, "remove us-west", "done"},
		"a pasted name":                   {nil, []string{"j", "a", "remove", "enter", "paste:us-west", "enter"}, "", "to confirm: _"},
		"a name with y":                   {nil, []string{":remove york", "enter", "york", "enter"}, "remove york", "done"},
		"a pasted command":                {nil, []string{":", "paste:lead us-west\n\n"}, "", "tidalctl lead us-west"},
		"a refusal":                       {nil, []string{":refused x", "enter", "enter"}, "", "too few voters"},
		"a read needs no dialog":          {nil, []string{":status", "enter"}, "status", "output of status"},
		"a wrong command can be mended":   {nil, []string{":statu", "enter"}, "", "there is no command statu"},
		"completion":                      {nil, []string{":le", "tab", "tab", "tab", "enter", "enter"}, "lead us-west", "done"},
		"history":                         {nil, []string{":lead a", "enter", "esc", ":", "up", "enter", "enter"}, "lead a", "done"},
		"an action that lacks a word":     {nil, []string{"d", "enter", "x"}, "", "tidalctl remove x"},
		"past drills":                     {nil, []string{"d"}, "", "3h0m ago  failed: the leader dies"},
		"read-only":                       {readOnly, []string{"a", "enter", "enter"}, "", "--read-only"},
		"read-only still reads":           {readOnly, []string{":status", "enter"}, "status", "output of status"},
		"a paused screen":                 {nil, []string{"space", "a", "enter", "enter"}, "", "viewing history"},
		"a protected context":             {protected, []string{":lead a", "enter", "enter"}, "", "Type prod to confirm"},
		"a protected context, and a name": {protected, []string{":remove a", "enter", "prod", "enter", "enter"}, "", "Type a to confirm"},
		"both names":                      {protected, []string{":remove a", "enter", "prod", "enter", "a", "enter"}, "remove a", "done"},
		"letters of a filter are no keys": {nil, []string{"/a", "enter", "enter"}, "", "us-east"},
		"a context that cannot be used":   {nil, []string{"c", "enter"}, "", "the key file is missing"},
		"y copies":                        {readOnly, []string{":lead a", "enter", "y"}, "", "sent to the clipboard: tidalctl lead a"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t, c.edit)
			d.press(c.keys...)
			if ran := strings.Join(d.ran, ", "); ran != c.ran || !strings.Contains(d.View(), c.shows) {
				t.Errorf("ran %q, want %q and a screen with %q:\n%s", ran, c.ran, c.shows, d.View())
			}
		})
	}
}

func TestConsole_ADialogThatDoesNotFitRunsNothing(t *testing.T) {
	d := newDesk(t, nil)
	d.press(":lead a", "enter")
	d.send(tea.WindowSizeMsg{Width: 20, Height: 4})
	if d.press("enter"); len(d.ran) > 0 || !strings.Contains(d.View(), "Enlarge it") {
		t.Errorf("ran %v:\n%s", d.ran, d.View())
	}
	d.send(tea.WindowSizeMsg{Width: 80, Height: 24})
	if d.press("enter"); len(d.ran) != 1 {
		t.Errorf("ran %v in a terminal that is large enough", d.ran)
	}
}

func TestConsole_ChoosingAContextEndsTheProgram(t *testing.T) {
	d := newDesk(t, nil)
	if d.press("c", "prod", "enter"); d.switchTo != "prod" {
		t.Errorf("it switches to %q", d.switchTo)
	}
}

// Whatever is pressed, pasted or reported, and in whichever order commands end: a change only starts with enter, while the screen
// shows its line after the dry run, and after its name was typed into that dialog.
func TestConsole_NothingChangesWithoutItsConfirmation(t *testing.T) {
	testenv.Slow(t)
	keys := []string{"a", "a", "x", "d", ":", "o", "y", "j", "k", "2", "1", "[", "]", "space", "enter", "enter", "enter", "enter", "enter", "esc", "esc", "tab", "up", "down", "down",
		"backspace", "us-west", "us-east", "us-west", "paste:us-west", "paste:us-east\n", ":remove us-west", ":lead us-east", "remove"}
	samples := scenes.Named("down").Samples
	changes := map[string]int{}
	for seed := range uint64(18) {
		rng := rand.New(rand.NewPCG(seed, 0))
		readOnly := seed%6 == 0
		d := newDesk(t, func(o *Options, _ *fakeTool) { o.ReadOnly = readOnly })
		typed, typedInto := "", 0
		for range 200 {
			switch n := rng.IntN(20); {
			case n == 0:
				d.send(sampleMsg{sample: samples[rng.IntN(len(samples))]}) // which sorts the rows again
			case n == 1:
				d.send(tea.WindowSizeMsg{Width: 60 + rng.IntN(60), Height: 12 + rng.IntN(20)})
			case n < 6:
				for len(d.pending) > 0 && rng.IntN(8) > 0 {
					d.finish(rng.IntN(len(d.pending)))
				}
			default:
				name, screen, serial, past := keys[rng.IntN(len(keys))], d.View(), d.serial, d.tabs.moment.still()
				if open, ok := d.overlay.(dialog); ok && rng.IntN(2) == 0 { // Chance alone seldom gets through a dialog.
					name = cmp.Or(strings.TrimPrefix(open.name(), string(open.typed)), "enter")
				} else if d.overlay == nil && rng.IntN(4) == 0 {
					name = ":remove us-west"
				}
				if open, ok := d.overlay.(dialog); ok && !open.waiting && !strings.HasPrefix(name, "paste:") {
					if open.id != typedInto {
						typed, typedInto = "", open.id
					}
					typed += name
				}
				d.send(keyOf(name))
				started := d.job(d.serial)
				if d.serial == serial || started.Job == nil || started.reads {
					break
				}
				line := started.Job.(fakeJob).line
				verb, target, _ := strings.Cut(line, " ")
				changes[verb]++
				named := verb == "lead" || typedInto == serial && strings.Contains(typed, target)
				shown := strings.Contains(screen, ansi.Truncate("tidalctl "+line+" --yes", 50, ""))
				if name != "enter" || readOnly || past || verb == "refused" || !named || !shown {
					t.Fatalf("seed %d: %q started %q after %q was typed into:\n%s", seed, name, line, typed, screen)
				}
			}
			if lines := strings.Split(d.View(), "\n"); len(lines) > d.height || slices.ContainsFunc(lines, func(l string) bool { return ansi.StringWidth(l) > d.width }) {
				t.Fatalf("seed %d: the frame exceeds %dx%d:\n%s", seed, d.width, d.height, d.View())
			}
		}
	}
	if changes["lead"] == 0 || changes["remove"] == 0 {
		t.Errorf("the keys reached too few changes: %v", changes)
	}
}
