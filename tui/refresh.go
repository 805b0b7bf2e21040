package tui

import (
	"context"
	"time"

	tea "github.com/charmbracelet/bubbletea"
)

// settleTime is the delay before a second refresh after a change. The responding member may apply the change
// later than the leader.
const settleTime = 2 * time.Second

// refreshMsg triggers the delayed refresh that follows a change.
type refreshMsg struct{}

type notBeforeKey struct{}

// NotBefore returns when the user last requested a refresh or a command last finished. ctx must be the
// context passed to Poller.Poll, which must not return data that it started reading before that time.
func NotBefore(ctx context.Context) time.Time {
	at, _ := ctx.Value(notBeforeKey{}).(time.Time)
	return at
}

// refresh reloads the status and polls every tab, regardless of its period. Requests in flight do not count,
// because they may have started before the change.
func (m model) refresh() (model, tea.Cmd) {
	if m.replay.on() {
		return m, nil
	}
	m.refreshed = m.opts.Now()
	m, polls := m.poll(true)
	if m.looking {
		m.lookAgain = true
		return m, polls
	}
	m.looks++
	m.looking = true
	return m, tea.Batch(m.look(), polls)
}
