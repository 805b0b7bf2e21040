package tui

import (
	"context"
	"time"

	tea "github.com/charmbracelet/bubbletea"
)

// commander turns a function into a tea.Cmd. The function's context is cancelled when the program exits.
type commander func(func(context.Context) tea.Msg) tea.Cmd

// noteMsg is a command's result, which the footer shows until the next keypress.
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

// cancellable returns a command that calls run, and a function that cancels run's context.
func (do commander) cancellable(run func(context.Context) tea.Msg) (tea.Cmd, context.CancelFunc) {
	cancelled, cancel := context.WithCancel(context.Background())
	return do(func(ctx context.Context) tea.Msg {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		defer context.AfterFunc(cancelled, stop)()
		return run(ctx)
	}), cancel
}

// wait sleeps for d. It returns false as soon as ctx is done.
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
