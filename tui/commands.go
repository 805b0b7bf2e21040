package tui

import (
	"context"
	"time"

	tea "github.com/charmbracelet/bubbletea"
)

// commander makes a command of a function. The context of that function ends with the program.
type commander func(func(context.Context) tea.Msg) tea.Cmd

// noteMsg is the result of a command, which the footer shows until the next key.
type noteMsg string

// after returns a command that sends msg after d, unless the program has ended by then.
func (do commander) after(d time.Duration, msg tea.Msg) tea.Cmd {
	return do(func(ctx context.Context) tea.Msg {
		if !wait(ctx, d) {
			return nil
		}
		return msg
	})
}

// cancellable returns a command whose context also ends when the returned function is called.
func (do commander) cancellable(run func(context.Context) tea.Msg) (tea.Cmd, context.CancelFunc) {
	cancelled, cancel := context.WithCancel(context.Background())
	return do(func(ctx context.Context) tea.Msg {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		defer context.AfterFunc(cancelled, stop)()
		return run(ctx)
	}), cancel
}

// wait returns after d, or at once and false when ctx ends.
func wait(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}
