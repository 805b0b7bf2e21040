package tui

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// fakeLog is a job that never ends, and keeps its last hundred lines.
type fakeLog struct{ lines []string }

func (*fakeLog) Run(context.Context) {}

func (l *fakeLog) Progress() Progress {
	return Progress{State: viewmodel.StepRuns, Lines: l.lines[max(0, len(l.lines)-100):]}
}

// followingLogs returns a console that shows logs, and a function that logs a text n times, with the number of each line.
func followingLogs(t *testing.T) (*desk, func(n int, text string)) {
	d := newDesk(t, nil)
	log := &fakeLog{}
	d.console, _ = d.start(Action{Title: "logs", logs: true}, log, true)
	d.pending = nil
	return d, func(n int, text string) {
		for range n {
			log.lines = append(log.lines, fmt.Sprintf("2026-03-01T12:00:00.000Z  us-east  INFO   #%d %s", len(log.lines)+1, text))
		}
		d.send(spinMsg{})
	}
}

func TestLogs_HaveAKey(t *testing.T) {
	const all = "logs --follow --limit 1000"
	for keys, want := range map[string]string{"jl": all + " us-west", "jL": all, "7l": all, "/l": ""} {
		d := newDesk(t, func(o *Options, _ *fakeTool) { o.ReadOnly = true })
		d.shows(t, "l logs")
		d.press(keys)
		if got := strings.Join(d.ran, ";"); got != want {
			t.Errorf("%s ran %q, want %q", keys, got, want)
		}
	}
	shows(t, pressed(withEveryTab(false), "2"), "L logs", "h l member")
}

func TestLogs_StandStillWhileTheyAreRead(t *testing.T) {
	for pause, resume := range map[string]string{"s": "s", "k": "G"} {
		d, log := followingLogs(t)
		log(100, "old")
		d.shows(t, "following", "12:00:00 us-east INFO   #100 old")

		d.press(pause)
		log(500, "new")
		d.shows(t, "paused", "#99 old", "!new")

		d.press(resume)
		log(1, "newest")
		d.shows(t, "following", "#601 newest")
	}
}

func TestLogs_Filter(t *testing.T) {
	d, log := followingLogs(t)
	log(1, "Slow request")
	log(50, "noise")
	d.press("/slow", "space", "paste:req", "enter")
	log(1, "slow request")
	d.shows(t, "#1 Slow", "#52 slow", "!noise", "/slow req")

	d.press("esc", "/!slow", "enter")
	d.shows(t, "#51 noise", "!request")
	d.press("esc", "/absent")
	d.shows(t, "No line matches")
	d.press("esc", "esc")
	d.shows(t, "!following", "l logs")
}

func TestLogs_WrapALineThatIsHigherThanTheScreen(t *testing.T) {
	d, log := followingLogs(t)
	log(1, "first "+strings.Repeat("x", 3000)+" last")
	d.shows(t, "first", "!last")
	d.press("w")
	d.shows(t, "!first", "last")
	d.press("g")
	d.shows(t, "first", "!last")
}

func TestLogs_FitTheScreenAndStayText(t *testing.T) {
	testenv.Slow(t)
	d, log := followingLogs(t)
	random := rand.New(rand.NewPCG(1, 2))
	keys := []string{"j", "k", "g", "G", "space", "w", "s", "l", "h", "/7", "/zz"}
	for range 300 {
		key := keys[random.IntN(len(keys))]
		d.press(key)
		log(random.IntN(3), strings.Repeat("東京\x1b[2J\r\n\t\u009b ", random.IntN(9)))
		d.send(tea.WindowSizeMsg{Width: 1 + random.IntN(130), Height: 1 + random.IntN(30)})

		lines := strings.Split(d.View(), "\n")
		tooWide := slices.ContainsFunc(lines, func(l string) bool { return ansi.StringWidth(l) > d.width })
		if tooWide || len(lines) != d.height || strings.ContainsAny(d.View(), "\x1b\r\t\u009b") {
			t.Fatalf("after %q at %dx%d: %q", key, d.width, d.height, lines)
		}
		if key[0] == '/' {
			d.press("esc")
		}
	}
}
