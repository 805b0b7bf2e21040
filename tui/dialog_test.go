package tui

import (
	"strings"
	"testing"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func counted(code, unit string, n float64, detail string) []api.Check {
	return []api.Check{{Code: code, OK: true, Unit: unit, Measured: &n, Detail: detail}}
}

// see shows the console a status, and lets every command end.
func (d *desk) see(s api.Status) {
	d.send(sampleMsg{sample: viewmodel.Sample{At: d.tabs.opts.Now(), Status: &s}})
	for len(d.pending) > 0 {
		d.finish(0)
	}
}

func (d *desk) shows(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(d.View(), text) == not {
			t.Fatalf("the screen has %q: %t\n%s", text, not, d.View())
		}
	}
}

func TestDialog_AChangeOfTheChecksDisarmsIt(t *testing.T) {
	for name, c := range map[string]struct {
		before, after []api.Check
		disarms       bool
	}{
		"a voter less":     {counted("quorum", "voters", 3, "three"), counted("quorum", "voters", 2, "now two"), true},
		"a warning":        {counted("lag", "entries", 3, "three"), []api.Check{{Code: "lag", OK: true, Warning: true, Detail: "now two"}}, true},
		"a lag that moves": {counted("lag", "entries", 3, "three"), counted("lag", "entries", 2, "now two"), false},
	} {
		t.Run(name, func(t *testing.T) {
			var tool *fakeTool
			now := scenes.Start()
			d := newDesk(t, func(o *Options, fake *fakeTool) {
				o.Now, tool, fake.checks, fake.protected = func() time.Time { return now }, fake, c.before, "prod"
			})
			d.press(":remove a", "enter", "prod", "enter", "a")
			tool.checks, now = c.after, now.Add(rehearseEvery)
			d.see(scenes.Status(scenes.Members(3), 0))
			d.shows(t, "now two", "!three")
			if d.press("enter"); (len(d.ran) == 0) != c.disarms {
				t.Fatalf("enter ran %v", d.ran)
			}
			if !c.disarms {
				return
			}
			d.press("prod", "enter", "a", "enter")
			d.shows(t, "The cluster has changed")
			d.send(tea.KeyMsg{Type: tea.KeyCtrlR})
			d.shows(t, "Type prod to confirm: _")
			if d.press("prod", "enter", "a", "enter"); len(d.ran) != 1 {
				t.Errorf("after a new confirmation, it ran %v", d.ran)
			}
		})
	}
}

// The loss of a member does not wait for the next dry run, and the result of a dry run from before it is void.
func TestDialog_WithdrawsItsChecksWhenAMemberFails(t *testing.T) {
	var tool *fakeTool
	d := newDesk(t, func(_ *Options, fake *fakeTool) {
		tool, fake.checks = fake, counted("quorum", "voters", 3, "three are up")
	})
	d.press(":lead a", "enter")
	old := d.overlay.(dialog)
	s := scenes.Status(scenes.Members(3), 0)
	scenes.Lose(&s, "ap-south", "refused", 0)
	d.send(sampleMsg{sample: viewmodel.Sample{At: scenes.Start(), Status: &s}})
	d.send(plannedMsg{old.id, old.round, old.plan})
	d.shows(t, "running the safety checks", "!three are up")
	tool.checks = counted("quorum", "voters", 2, "two are up")
	d.press("enter", "enter", "enter")
	if d.shows(t, "two are up", "The cluster has changed"); len(d.ran) > 0 {
		t.Errorf("it ran %v", d.ran)
	}
}

func TestPrompt_QuitsAsAnEditorDoes(t *testing.T) {
	for _, line := range []string{"q", "q!", "wq", "quit", "exit"} {
		d := newDesk(t, nil)
		d.press(":" + line)
		if _, cmd := d.Update(keyOf("enter")); cmd == nil || cmd() != tea.Quit() {
			t.Errorf(":%s does not quit", line)
		}
	}
}
