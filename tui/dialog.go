package tui

import (
	"cmp"
	"context"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// rehearseEvery is the minimum interval between a dialog's dry runs. Slow dry runs are repeated less often.
const rehearseEvery = 2 * time.Second

// dialog asks the user to confirm a mutating command, and is the only way to run one. It repeats the dry run
// for as long as it is open.
type dialog struct {
	id     int
	action Action // holds the line as originally chosen or typed

	rehearse func(context.Context) Plan // nil if the command is refused without a dry run
	round    int                        // dry run sequence number, used to discard stale results
	cancel   context.CancelFunc         // cancels the dry run in progress; nil if there is none
	since    time.Time                  // start of the latest dry run
	due      time.Time                  // when the next dry run is due
	shape    string                     // the cluster's shape at the start of the dry run

	waiting bool // there is no plan for the cluster's current shape yet
	plan    Plan
	changed bool   // the plan has changed, and the user has not acknowledged that
	named   int    // how many of plan.Names were typed
	typed   []rune // input so far for the next name
	hint    string // why the last key did nothing
}

// plannedMsg carries the result of a dialog's dry run.
type plannedMsg struct {
	id, round int
	plan      Plan
}

// open starts an action. Read-only commands run immediately, and all others open a dialog.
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

// dryRun shows d and starts a new dry run, cancelling any that is in progress.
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

// keepDialogLive repeats the dry run when it is due. If the cluster has changed, it clears the displayed
// checks immediately.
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

// disarmed returns d with any partial confirmation reset.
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

// name returns the next name that the user must type, or "" if there is none.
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
		if d.action.guided && !d.waiting && d.plan.Job == nil { // Start over, because an earlier step's result, such as a stale plan, may have caused the refusal.
			c.guide.passed = nil
		}
		c.overlay = nil
		return c, nil
	case key == "tab":
		return c.ask(d.action.Line)
	case key == "ctrl+y", key == d.copyKey() && !d.waiting:
		c.overlay = nil
		return c, c.tabs.do.copy(c.tabs.opts.Out, d.plan.Line)
	case d.plan.Job == nil, !fits: // Do not accept a confirmation until the command and its checks are visible.
	case msg.Paste:
		d.hint = "Type it; pasting does not confirm."
	case d.changed: // Require a different key, so that a keypress meant for the old checks cannot confirm the new ones.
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
