package tui

import (
	"cmp"
	"context"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// dialog shows a command that changes something. It is the only way to run one.
type dialog struct {
	id    int
	title string
	line  string // as it was chosen or typed
	since time.Time

	waiting bool // for the plan
	plan    Plan
	typed   []rune // of plan.Names[0]
	hint    string // why the last key did nothing
}

// plannedMsg brings the result of the dry run of a dialog.
type plannedMsg struct {
	id   int
	plan Plan
}

// open begins an action. A command that only reads runs at once, and any other gets a dialog.
func (c console) open(a Action) (console, tea.Cmd) {
	if strings.HasSuffix(a.Line, " ") {
		return c.ask(a.Line)
	}
	command, err := c.tool().Parse(a.Line)
	c.serial++
	d := dialog{id: c.serial, title: cmp.Or(a.Title, command.Title, "command"), line: a.Line, since: c.tabs.opts.Now(), plan: Plan{Line: cmp.Or(command.Line, a.Line)}}
	var cmd tea.Cmd
	switch {
	case err != nil:
		d.plan.Refusal = []string{err.Error()}
	case command.Job != nil && !c.tabs.replay.on():
		return c.start(command.Line, command.Job, true)
	case c.barred() != "":
		d.plan.Refusal = []string{c.barred()}
	default:
		d.waiting = true
		cmd = c.tabs.do(func(ctx context.Context) tea.Msg { return plannedMsg{d.id, command.Rehearse(ctx)} })
	}
	c.overlay = d
	return c, cmd
}

func (c console) onPlan(msg plannedMsg) console {
	if d, ok := c.overlay.(dialog); ok && d.id == msg.id {
		d.waiting, d.plan = false, msg.plan
		c.overlay = d
	}
	return c
}

// name returns what must be typed next; empty: nothing.
func (d dialog) name() string {
	if d.plan.Job == nil || len(d.plan.Names) == 0 {
		return ""
	}
	return d.plan.Names[0]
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
		c.overlay = nil
		return c, nil
	case key == "tab":
		return c.ask(d.line)
	case key == "ctrl+y", key == d.copyKey() && !d.waiting:
		c.overlay = nil
		return c, c.tabs.do.copy(c.tabs.opts.Out, d.plan.Line)
	case d.plan.Job == nil, !fits: // Keys confirm nothing before the command and its checks can be seen.
	case msg.Paste:
		d.hint = "Pasted text does not confirm."
	case key != "enter":
		if d.name() != "" {
			d.typed = editRunes(d.typed, msg)
		}
	case string(d.typed) != d.name():
		d.hint = "That is not the name."
	case len(d.plan.Names) > 1:
		d.plan.Names, d.typed = d.plan.Names[1:], nil
	default:
		return c.start(d.title, d.plan.Job, false)
	}
	c.overlay = d
	return c, nil
}

func (d dialog) draw(c console, screen string) string { return c.canvas().Dialog(screen, d.shown(c)) }

func (d dialog) shown(c console) viewmodel.Dialog {
	shown := viewmodel.Dialog{
		Title: d.title, Line: d.plan.Line, Waiting: -1, Checks: d.plan.Checks,
		Refusal: d.plan.Refusal, Try: d.plan.Try, Name: d.name(), Typed: string(d.typed), Hint: d.hint,
	}
	switch {
	case d.waiting:
		shown.Waiting = max(0, c.tabs.opts.Now().Sub(d.since))
	case d.plan.Job == nil:
		shown.Keys = []viewmodel.Key{{Key: "y", Word: "copy"}}
	case len(d.plan.Names) > 1:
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
