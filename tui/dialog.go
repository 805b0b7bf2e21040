package tui

import (
	"cmp"
	"context"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// rehearseEvery is the shortest pause between two dry runs of a dialog. A dry run that takes long is repeated less often.
const rehearseEvery = 2 * time.Second

// dialog shows a command that changes something. It is the only way to run one. While it is open, it repeats the dry run.
type dialog struct {
	id     int
	action Action // its line is as it was chosen or typed

	rehearse func(context.Context) Plan // nil: the command is refused without a dry run
	round    int                        // counts the dry runs: the result of an older one is void
	cancel   context.CancelFunc         // of the dry run under way; nil: none is
	since    time.Time                  // it began
	due      time.Time                  // the next one begins
	shape    string                     // of the cluster, when the dry run began

	waiting bool // for a plan that fits the cluster as it is
	plan    Plan
	changed bool   // the plan is not the first that was shown, and the user has not acknowledged that
	named   int    // how many of plan.Names were typed
	typed   []rune // of the next one
	hint    string // why the last key did nothing
}

// plannedMsg brings the result of a dry run of a dialog.
type plannedMsg struct {
	id, round int
	plan      Plan
}

// open begins an action. A command that only reads runs at once, and any other gets a dialog.
func (c console) open(a Action) (console, tea.Cmd) {
	if strings.HasSuffix(a.Line, " ") {
		return c.ask(a.Line)
	}
	command, err := c.tool().Parse(a.Line)
	if err == nil && command.Job != nil && !c.tabs.replay.on() {
		if a.logs {
			a.Title = command.Title
		} else if !a.guided {
			a.Title = command.Line
		}
		return c.start(a, command.Job, true)
	}
	c.serial++
	a.Title = cmp.Or(a.Title, command.Title, "command")
	d := dialog{id: c.serial, action: a, plan: Plan{Line: cmp.Or(command.Line, a.Line)}}
	switch {
	case err != nil:
		d.plan.Refusal = []string{err.Error()}
	case c.barred() != "":
		d.plan.Refusal = []string{c.barred()}
	default:
		d.rehearse, d.waiting = command.Rehearse, true
		return d.dryRun(c)
	}
	c.overlay = d
	return c, nil
}

// dryRun makes d the overlay, and begins a dry run in place of the one that is under way.
func (d dialog) dryRun(c console) (console, tea.Cmd) {
	if d.cancel != nil {
		d.cancel()
	}
	d.round, d.since, d.shape = d.round+1, c.tabs.opts.Now(), c.tabs.shape()
	id, round, rehearse := d.id, d.round, d.rehearse
	var cmd tea.Cmd
	cmd, d.cancel = c.tabs.do.cancellable(func(ctx context.Context) tea.Msg { return plannedMsg{id, round, rehearse(ctx)} })
	c.overlay = d
	return c, cmd
}

// keepDialogLive repeats the dry run when that is due. If the cluster has changed, it withdraws the checks at once.
func (c console) keepDialogLive() (console, tea.Cmd) {
	d, ok := c.overlay.(dialog)
	switch {
	case !ok || d.rehearse == nil:
	case d.shape != c.tabs.shape():
		if !d.waiting {
			d = d.disarmed()
		}
		d.waiting, d.plan = true, Plan{Line: d.plan.Line}
		return d.dryRun(c)
	case d.cancel == nil && !c.tabs.opts.Now().Before(d.due):
		return d.dryRun(c)
	}
	return c, nil
}

// disarmed returns d without any part of its confirmation.
func (d dialog) disarmed() dialog {
	d.changed, d.named, d.typed, d.hint = true, 0, nil, ""
	return d
}

func (c console) onPlan(msg plannedMsg) console {
	d, ok := c.overlay.(dialog)
	if !ok || d.id != msg.id || d.round != msg.round {
		return c
	}
	if !d.waiting && d.plan.Change(msg.plan) != "" {
		d = d.disarmed()
	}
	d.cancel()
	now := c.tabs.opts.Now()
	d.waiting, d.plan, d.cancel, d.due = false, msg.plan, nil, now.Add(max(rehearseEvery, 4*now.Sub(d.since)))
	c.overlay = d
	return c
}

// name returns what must be typed next; empty: nothing.
func (d dialog) name() string {
	if d.plan.Job == nil || d.named >= len(d.plan.Names) {
		return ""
	}
	return d.plan.Names[d.named]
}

// copyKey returns the key that copies the command. It is y, unless the name needs that letter.
func (d dialog) copyKey() string {
	if strings.Contains(d.name(), "y") {
		return "ctrl+y"
	}
	return "y"
}

func (d dialog) onKey(c console, msg tea.KeyMsg) (console, tea.Cmd) {
	fits := c.canvas().Fits(d.shown(c))
	d.hint = ""
	switch key := msg.String(); {
	case key == "esc":
		if d.action.guided && !d.waiting && d.plan.Job == nil { // The earlier steps may have caused the refusal, as an old plan does.
			c.guide.passed = nil
		}
		c.overlay = nil
		return c, nil
	case key == "tab":
		return c.ask(d.action.Line)
	case key == "ctrl+y", key == d.copyKey() && !d.waiting:
		c.overlay = nil
		return c, c.tabs.do.copy(c.tabs.opts.Out, d.plan.Line)
	case d.plan.Job == nil, !fits: // Keys confirm nothing before the command and its checks can be seen.
	case msg.Paste:
		d.hint = "Type it; pasting does not confirm."
	case d.changed: // A key that was meant for the old checks must not confirm the new ones, so this takes another one.
		d.changed = key != "ctrl+r"
	case key != "enter":
		if d.name() != "" {
			d.typed = editRunes(d.typed, msg)
		}
	case string(d.typed) != d.name():
		d.hint = "The name does not match."
	case d.named+1 < len(d.plan.Names):
		d.named, d.typed = d.named+1, nil
	default:
		return c.start(d.action, d.plan.Job, false)
	}
	c.overlay = d
	return c, nil
}

func (d dialog) draw(c console, screen string) string { return c.canvas().Dialog(screen, d.shown(c)) }

func (d dialog) shown(c console) viewmodel.Dialog {
	shown := viewmodel.Dialog{
		Title: d.action.Title, Danger: d.plan.Danger, Line: d.plan.Line, Waiting: -1, Checks: d.plan.Checks, Forecast: d.plan.Forecast,
		Refusal: d.plan.Refusal, Try: d.plan.Try, Name: d.name(), Typed: string(d.typed), Hint: d.hint,
	}
	switch {
	case d.waiting:
		shown.Waiting = max(0, c.tabs.opts.Now().Sub(d.since))
	case d.plan.Job == nil:
		shown.Keys = []viewmodel.Key{{Key: "y", Word: "copy"}}
	case d.changed:
		shown.Name, shown.Hint = "", "The cluster has changed. Read the checks again."
		shown.Keys = []viewmodel.Key{{Key: "ctrl+r", Word: "I have read them"}, {Key: d.copyKey(), Word: "copy"}}
	case d.named+1 < len(d.plan.Names):
		shown.Keys = []viewmodel.Key{{Key: "enter", Word: "next"}, {Key: d.copyKey(), Word: "copy"}}
	default:
		shown.Keys = []viewmodel.Key{{Key: "enter", Word: "run"}, {Key: d.copyKey(), Word: "copy"}}
	}
	if c.barred() == "" {
		shown.Keys = append(shown.Keys, viewmodel.Key{Key: "tab", Word: "edit"})
	}
	shown.Keys = append(shown.Keys, viewmodel.Key{Key: "esc", Word: "cancel"})
	return shown
}

func withoutProgram(line string) string {
	return strings.TrimPrefix(strings.TrimLeft(line, " "), "tidalctl ")
}
