package tui

import (
	"context"
	"slices"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Poller fetches the data that tabs need in addition to the status.
type Poller interface {
	// Poll runs a query and must return in bounded time. Polls for different tabs run concurrently, and a
	// tab's next poll may start before its cancelled one has returned.
	Poll(context.Context, viewmodel.Query) viewmodel.Report
}

// mostReports limits the reports kept per tab. An age limit is not enough, because typing triggers extra
// polls.
const mostReports = 600

// polls holds one tab's polling state and results.
type polls struct {
	query  viewmodel.Query    // most recent query
	began  time.Time          // when it was sent
	number int                // sequence number, used to discard stale reports
	cancel context.CancelFunc // nil unless a poll is in flight

	good, failed reports
}

// reports is a history of poll results, oldest first. shown[i] is the time of the sample that all[i] was
// first displayed with.
type reports struct {
	all   []viewmodel.Report
	shown []time.Time
}

// reportMsg carries a poll's result.
type reportMsg struct {
	tab, number int
	report      viewmodel.Report
}

// upTo returns the reports that had been shown by t, or all of them if t is zero.
func (r reports) upTo(t time.Time) []viewmodel.Report {
	n := len(r.all)
	for !t.IsZero() && n > 0 && r.shown[n-1].After(t) {
		n--
	}
	return r.all[:n:n]
}

// add appends a report.
func (r reports) add(x viewmodel.Report, shown time.Time) reports {
	return reports{append(r.all, x), append(r.shown, shown)}
}

// trim drops the reports that are not needed to display the last five minutes, but keeps the one on a paused
// screen.
func (r reports) trim(paused time.Time) reports {
	n := len(r.all)
	first := max(0, n-mostReports)
	for first+1 < n && r.shown[n-1].Sub(r.shown[first+1]) > pastWindow {
		first++
	}
	if held := len(r.upTo(paused)) - 1; held >= 0 && held < first {
		return reports{slices.Concat(r.all[held:held+1], r.all[first:]), slices.Concat(r.shown[held:held+1], r.shown[first:])}
	}
	return reports{r.all[first:], r.shown[first:]}
}

// upTo returns TabInput.Reports and TabInput.Failure as of t. A zero t means now.
func (p polls) upTo(t time.Time) (good []viewmodel.Report, failure viewmodel.Report) {
	good = p.good.upTo(t)
	var newest time.Time
	if n := len(good); n > 0 {
		newest = good[n-1].At
		first, _ := slices.BinarySearchFunc(good, newest.Add(-pastWindow), func(r viewmodel.Report, t time.Time) int { return r.At.Compare(t) })
		good = good[min(first, n-1):]
	}
	if failed := p.failed.upTo(t); len(failed) > 0 && failed[len(failed)-1].At.After(newest) {
		failure = failed[len(failed)-1]
	}
	return good, failure
}

// poll starts the polls that are due, or polls all tabs if now is set. Each tab has at most one poll in
// flight, and a new one cancels the old one.
func (m model) poll(now bool) (model, tea.Cmd) {
	if m.opts.Poller == nil || m.replay.on() || !m.state.Known() {
		return m, nil
	}
	var cmds []tea.Cmd
	for i := 1; i < len(m.tabs); i++ {
		t := m.tabs[i]
		q, period := t.Query(m.input(i, true))
		q.Tab, q.Detail = strings.ToLower(t.Title()), i == m.current
		// Allow some slack, because polls are triggered by samples, whose timing jitters.
		due := m.now.Sub(t.began) >= max(period, m.opts.Interval)*9/10
		changed := now || q != t.query && (q.Detail || t.number == 0)
		if period <= 0 || !changed && (!due || t.cancel != nil) {
			continue
		}
		if t.cancel != nil {
			t.cancel()
		}
		poller, number, refreshed := m.opts.Poller, t.number+1, m.refreshed
		cmd, cancel := m.do.cancellable(func(ctx context.Context) tea.Msg {
			report := poller.Poll(context.WithValue(ctx, notBeforeKey{}, refreshed), q)
			if ctx.Err() != nil {
				return nil
			}
			return reportMsg{i, number, report}
		})
		cmds = append(cmds, cmd)
		m = m.changeTab(i, func(t *tab) { t.query, t.began, t.number, t.cancel = q, m.now, number, cancel })
	}
	return m, tea.Batch(cmds...)
}

// onReport handles a poll's result.
func (m model) onReport(msg reportMsg) (tea.Model, tea.Cmd) {
	if t := m.tabs[msg.tab]; msg.number != t.number || t.cancel == nil {
		return m, nil
	}
	shown := m.state.Tried().At
	if m.moment.still() {
		shown = shown.Add(time.Nanosecond) // a paused screen does not change
	}
	m = m.changeTab(msg.tab, func(t *tab) {
		t.cancel()
		t.cancel = nil
	})
	// The report may select a row, whose detail is a new query.
	return m.withReport(msg.report, shown).draw().poll(false)
}

// withReport stores r in its tab's history. It ignores reports for tabs that this version does not have.
func (m model) withReport(r viewmodel.Report, shown time.Time) model {
	i := slices.IndexFunc(m.tabs, func(t tab) bool { return t.Tab != nil && strings.EqualFold(t.Title(), r.Query.Tab) })
	if i < 0 {
		return m
	}
	return m.changeTab(i, func(t *tab) {
		kept := &t.good
		if r.Error != "" {
			kept = &t.failed
		}
		*kept = kept.add(r, shown)
		if !m.replay.on() { // A replay can be rewound to its start, so it keeps everything.
			*kept = kept.trim(m.moment.at)
		}
	})
}
