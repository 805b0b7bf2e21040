package tui

import (
	"context"
	"slices"
	"strings"

	"github.com/charmbracelet/bubbles/cursor"
	"github.com/charmbracelet/bubbles/textinput"
	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// maxHistory is the length of the command history.
const maxHistory = 100

// prompt is the command line. textinput edits it, and package view draws it.
type prompt struct {
	input   textinput.Model
	problem string
	back    int // how many entries back in the history the line is; 0 for a new line

	// Completions are fetched once per word and filtered locally as the user types.
	asked   string
	offered []viewmodel.Choice
	// While the user tabs through completions, cycle holds the candidates and chosen is the current index.
	cycle  []viewmodel.Choice
	chosen int
}

// completedMsg carries the completions for a line.
type completedMsg struct {
	line    string
	choices []viewmodel.Choice
}

// ask opens the command prompt, prefilled with line.
func (c console) ask(line string) (console, tea.Cmd) {
	p := prompt{input: textinput.New(), asked: "\n"} // No line equals "\n", so this forces the first completion request.
	p.input.CharLimit = maxTyped
	p.input.KeyMap.Paste.SetEnabled(false) // It would run a program to read the host's clipboard, even over SSH.
	p.input.Cursor.SetMode(cursor.CursorStatic)
	p.input.Focus()
	return p.set(withoutProgram(line)).show(c)
}

func (p prompt) set(line string) prompt {
	p.input.SetValue(line)
	p.input.CursorEnd()
	return p
}

// words divides the line into its finished words and the one that is being typed.
func (p prompt) words() (finished, last string) {
	line := p.input.Value()
	at := strings.LastIndexByte(line, ' ') + 1
	return line[:at], line[at:]
}

// show makes p the overlay, and asks for completions if a new word has begun.
func (p prompt) show(c console) (console, tea.Cmd) {
	line, last := p.words()
	if strings.HasPrefix(last, "-") {
		line += "-"
	}
	var cmd tea.Cmd
	if line != p.asked && p.cycle == nil && !c.tabs.replay.on() {
		p.asked, p.offered = line, nil
		cmd = c.tabs.do(func(ctx context.Context) tea.Msg { return completedMsg{line, c.tool().Complete(ctx, line)} })
	}
	c.overlay = p
	return c, cmd
}

func (c console) onCompletions(msg completedMsg) console {
	if p, ok := c.overlay.(prompt); ok && p.asked == msg.line {
		p.offered = msg.choices
		c.overlay = p
	}
	return c
}

func (p prompt) matching() []viewmodel.Choice {
	_, last := p.words()
	return slices.DeleteFunc(slices.Clone(p.offered), func(c viewmodel.Choice) bool { return !strings.HasPrefix(c.Name, last) })
}

// complete puts the next completion into the line, or the previous one.
func (p prompt) complete(by int) prompt {
	if p.cycle == nil {
		p.cycle, p.chosen = p.matching(), min(0, -by)
		if len(p.cycle) == 0 {
			p.cycle = nil
			return p
		}
	}
	p.chosen = (p.chosen + by + len(p.cycle)) % len(p.cycle)
	word := p.cycle[p.chosen].Name
	if !strings.HasPrefix(word, "--") {
		word = words.Quote(word)
	}
	if len(p.cycle) == 1 {
		p.cycle, word = nil, word+" "
	}
	return p.set(strings.TrimSuffix(p.asked, "-") + word)
}

func (p prompt) onKey(c console, msg tea.KeyMsg) (console, tea.Cmd) {
	p.problem = ""
	switch msg.String() {
	case "esc":
		c.overlay = nil
		return c, nil
	case "enter":
		return p.enter(c)
	case "tab":
		return p.complete(1).show(c)
	case "shift+tab":
		return p.complete(-1).show(c)
	case "up":
		p = p.recall(c.history, p.back+1)
	case "down":
		p = p.recall(c.history, p.back-1)
	default:
		p.input, _ = p.input.Update(msg) // A cursor that does not blink has no commands.
	}
	p.cycle = nil
	return p.show(c)
}

// recall replaces the line with the one that was entered back lines ago.
func (p prompt) recall(history []string, back int) prompt {
	switch {
	case back < 0 || back > len(history):
		return p
	case back == 0:
		p = p.set("")
	default:
		p = p.set(history[len(history)-back])
	}
	p.back = back
	return p
}

func (p prompt) enter(c console) (console, tea.Cmd) {
	line := strings.TrimSpace(p.input.Value())
	if line == "" {
		c.overlay = nil
		return c, nil
	}
	if slices.Contains([]string{"q", "qa", "wq", "x", "quit", "exit"}, strings.TrimSuffix(line, "!")) { // Accept the quit commands of vi and k9s.
		c.overlay = nil
		return c, tea.Quit
	}
	if _, err := c.tool().Parse(line); err != nil { // The line stays, to be corrected.
		p.problem = err.Error()
		c.overlay = p
		return c, nil
	}
	c.history = append(slices.Clip(c.history[max(0, len(c.history)-maxHistory+1):]), line)
	return c.open(Action{Line: line})
}

func (p prompt) draw(c console, screen string) string {
	text := []rune(p.input.Value())
	shown := viewmodel.Prompt{Before: string(text[:p.input.Position()]), After: string(text[p.input.Position():]), Choices: p.cycle, Cursor: p.chosen, Problem: p.problem}
	if p.cycle == nil {
		shown.Choices, shown.Cursor = p.matching(), -1
	}
	return c.canvas().Prompt(screen, shown)
}
