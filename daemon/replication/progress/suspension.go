package progress

import "time"

const (
	// leastSuspension is the shortest gap between two rounds that means that the process was suspended.
	leastSuspension = 2 * time.Second
	// resumingFor is how long after a suspension a process may still be finding out that its connections have timed out.
	resumingFor = 2 * time.Second
)

// gap returns the time for which this process has been suspended since the last round, or 0. REQUIRES: m.mu held.
func (m *Monitor) gap(now time.Time) time.Duration {
	gap := now.Sub(m.watchedAt)
	if m.watchedAt.IsZero() || gap < leastSuspension {
		return 0
	}
	return gap - judgeEvery/2
}

// JustSuspended returns for how long this process was suspended, if it has only just resumed, and otherwise 0.
func (m *Monitor) JustSuspended() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	if gap := m.gap(now); gap > 0 { // The first round after the suspension has yet to run.
		return gap
	}
	if now.Sub(m.awakeAt) < resumingFor {
		return m.suspended
	}
	return 0
}
