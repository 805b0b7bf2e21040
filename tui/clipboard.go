package tui

import (
	"context"
	"io"

	"github.com/aymanbagabas/go-osc52/v2"
	tea "github.com/charmbracelet/bubbletea"
)

// copy has the terminal put a command into the clipboard (OSC 52), which works over SSH too. The
// sequence is one write, as each frame is, so neither can end up within the other.
func (do commander) copy(terminal io.Writer, command string) tea.Cmd {
	if command == "" {
		return nil
	}
	return do(func(context.Context) tea.Msg {
		if _, err := osc52.New(command).WriteTo(terminal); err != nil {
			return noteMsg("copy failed: " + err.Error())
		}
		return noteMsg("sent to the clipboard: " + command)
	})
}
