package tui

import (
	"context"

	"github.com/aymanbagabas/go-osc52/v2"
	tea "github.com/charmbracelet/bubbletea"
)

// copy has the terminal put the suggested command into the clipboard (OSC 52), which works over SSH too. The
// sequence is one write, as each frame is, so neither can end up within the other.
func (m model) copy() tea.Cmd {
	command := m.suggested()
	if command == "" {
		return nil
	}
	out := m.opts.Out
	return m.do(func(context.Context) tea.Msg {
		_, err := osc52.New(command).WriteTo(out)
		return copiedMsg{command, err}
	})
}
