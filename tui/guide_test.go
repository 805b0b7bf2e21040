package tui

import (
	"path/filepath"
	"strings"
	"testing"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// withoutMajority returns a cluster of which only us-east has responded since look 0.
func withoutMajority(look int) api.Status {
	s := scenes.Status(scenes.Members(3), look)
	scenes.Lose(&s, "us-west", "refused", 0)
	scenes.Lose(&s, "ap-south", "refused", 0)
	s.Leader = nil
	scenes.Because(&s, api.HealthCritical, api.ReasonNoQuorum, "", "")
	return s
}

func TestConsole_MentionsRecoverAfterAMinute(t *testing.T) {
	d := newDesk(t, nil)
	d.see(withoutMajority(11))
	d.shows(t, "x runbook", "!recover")
	d.see(withoutMajority(12))
	d.shows(t, "x runbook", "tidalctl recover plan")
}

func TestGuide_FollowsTheVerdictToItsEnd(t *testing.T) {
	d := newDesk(t, nil)
	d.send(tea.WindowSizeMsg{Width: 160, Height: 40})
	d.see(withoutMajority(1))
	d.press("x")
	if d.shows(t, "runbook recover-a-lost-majority", "Start tidald on", "Apply the plan"); len(d.ran) > 0 {
		t.Fatalf("opening the runbook ran %v", d.ran)
	}
	d.press("x", "esc", "x", "enter")
	file := strings.TrimPrefix(d.ran[0], "tidalctl recover plan --out ")
	if len(d.ran) != 1 || filepath.Dir(file) != d.tabs.opts.ExportDir {
		t.Fatalf("before the confirmation, it ran %v", d.ran)
	}
	if d.press("us-east", "enter"); len(d.ran) != 2 || d.ran[1] != "tidalctl recover apply "+file {
		t.Fatalf("after the confirmation, it ran %v", d.ran)
	}
	d.shows(t, "have not reported its effect")

	alone := scenes.Status([]string{"us-east"}, 2)
	alone.Observer, alone.Tombstones = "us-east", []api.Tombstone{{Name: "us-west"}, {Name: "ap-south"}}
	d.see(alone)
	d.shows(t, "Apply the plan", "tidald serve --seed http://"+alone.Regions[0].HTTPAddr+" --rejoin", "!is complete")
	joining := scenes.Status(scenes.Members(3), 3)
	scenes.Row(&joining, "ap-south").Role = api.RoleLearner
	d.see(joining)
	d.shows(t, "!is complete")
	d.see(scenes.Status(scenes.Members(3), 3))
	d.shows(t, "add us-west, ap-south again, empty", "The runbook is complete")
	d.press("esc", "esc")
	d.shows(t, "!runbook")
}

func TestGuide_EndsBesideUpkeep(t *testing.T) {
	withLowDisk := func(s api.Status) api.Status {
		scenes.Row(&s, "us-east").Disk = &api.Disk{TotalBytes: 100 << 30, FreeBytes: 9 << 30}
		return s
	}
	joining := func(look int) api.Status {
		s := scenes.Status(scenes.Members(3), look)
		scenes.Row(&s, "ap-south").Role = api.RoleLearner
		return s
	}

	for name, looks := range map[string][]api.Status{
		"from the join on":     {withLowDisk(joining(2)), withLowDisk(scenes.Status(scenes.Members(3), 3))},
		"only during the join": {withLowDisk(joining(2)), scenes.Status(scenes.Members(3), 3)},
		"after the join":       {joining(2), withLowDisk(scenes.Status(scenes.Members(3), 3))},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t, nil)
			d.send(tea.WindowSizeMsg{Width: 160, Height: 40})
			d.see(withoutMajority(1))
			d.press("x")

			d.see(looks[0])
			d.shows(t, "!is complete")
			d.see(looks[1])
			d.shows(t, "The runbook is complete")
			for _, step := range d.guide.past {
				if strings.HasPrefix(step.Name, "Free up") {
					t.Errorf("%q counts as a step that is done", step.Name)
				}
			}
		})
	}
}

func TestGuide_EndsAlthoughTheAdviceStays(t *testing.T) {
	advice := verdict.Advice{Kind: verdict.Outside, Code: "disk_low", Action: "Free up disk space on us-east"}
	s := scenes.Status(scenes.Members(3), 1)
	g := guide{runbook: "replace-a-lost-member"}

	for _, healthy := range []bool{false, true} {
		g = g.follow(verdict.Verdict{Healthy: healthy, Next: advice}, &s, scenes.Start())
		if g.healthy != healthy {
			t.Fatalf("the cluster is healthy: %t, but the runbook has ended: %t", healthy, g.healthy)
		}
	}
}

func TestGuide_DropsThePlanIfTheMembersReturn(t *testing.T) {
	d := newDesk(t, nil)
	d.see(withoutMajority(1))
	d.press("x", "x", "esc")
	d.see(scenes.Status(scenes.Members(3), 2))
	d.press("x", "us-east", "enter")
	if d.shows(t, "The runbook is complete", "!Apply"); len(d.ran) != 1 {
		t.Errorf("it ran %v", d.ran)
	}
}

func TestGuide_ChangesNothingInAReadOnlyConsole(t *testing.T) {
	d := newDesk(t, func(o *Options, _ *fakeTool) { o.ReadOnly = true })
	d.see(withoutMajority(1))
	d.press("a", "enter", "x", "esc", "x", "us-east", "enter")
	if d.shows(t, "--read-only"); len(d.ran) != 1 {
		t.Errorf("it ran %v", d.ran)
	}
}

func TestGuide_FitsEveryTerminal(t *testing.T) {
	d := newDesk(t, nil)
	d.see(withoutMajority(1))
	d.press("x")
	for _, size := range [][2]int{{40, 10}, {60, 20}, {80, 24}, {100, 32}, {200, 60}} {
		d.send(tea.WindowSizeMsg{Width: size[0], Height: size[1]})
		d.shows(t, "x continue")
		lines := strings.Split(d.View(), "\n")
		for _, line := range lines {
			if len(lines) > size[1] || ansi.StringWidth(line) > size[0] {
				t.Fatalf("the frame exceeds %v:\n%s", size, d.View())
			}
		}
	}
}
