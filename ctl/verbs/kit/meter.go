package kit

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// Work describes the progress of a long-running task.
type Work struct {
	Unit  string // a plural noun such as "rows", or empty for bytes
	Done  uint64
	Total uint64 // 0 if unknown
	// Earlier is the part of Done that a previous run completed. It counts towards the percentage but not the
	// rate.
	Earlier uint64
}

// Describe formats w as a progress line, where took is the time this run has spent on it. The percentage and
// the optional bar are omitted if Total is unknown or Done exceeds it.
func (w Work) Describe(took time.Duration, bar bool) string {
	const width = 16
	amount, unit := words.Count, " "+w.Unit
	if w.Unit == "" {
		amount, unit = func(n uint64) string { return words.Bytes(int64(n)) }, ""
	}
	known := w.Total > 0 && w.Done <= w.Total
	line := amount(w.Done) + unit
	if known {
		line = fmt.Sprintf("%s of %s%s, %d %%", amount(w.Done), amount(w.Total), unit, 100*w.Done/w.Total)
	}
	if known && bar {
		full := int(width * w.Done / w.Total)
		line = "[" + strings.Repeat("#", full) + strings.Repeat("-", width-full) + "] " + line
	}
	if w.Done <= w.Earlier || took < time.Second || w.Done == w.Total {
		return line
	}
	rate := float64(w.Done-w.Earlier) / took.Seconds()
	if known {
		return line + ", " + words.Age(time.Duration(float64(w.Total-w.Done)/rate*float64(time.Second))) + " left"
	}
	return line + ", " + amount(uint64(rate)) + "/s"
}

// Meter periodically displays progress, interleaved with notes. It is safe for concurrent use.
type Meter struct {
	f     *Factory
	every time.Duration

	mu       sync.Mutex
	progress *Progress
	since    time.Time // when this run got past the work of earlier runs
	shownAt  time.Time
}

// Meter returns a progress meter labelled doing for a task that starts now. every is the interval between
// lines when stderr is not a terminal.
func (f *Factory) Meter(doing string, every time.Duration) *Meter {
	if f.IO.ErrTTY {
		every = 200 * time.Millisecond
	}
	now := time.Now()
	return &Meter{f: f, every: every, progress: f.Progress(doing), since: now, shownAt: now}
}

// Update displays w if the refresh interval has elapsed.
func (m *Meter) Update(w Work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.Done <= w.Earlier {
		m.since = time.Now()
	}
	if time.Since(m.shownAt) >= m.every {
		m.shownAt = time.Now()
		m.progress.Show(w.Describe(time.Since(m.since), m.f.IO.ErrTTY))
	}
}

// Complete displays w unconditionally, so that a log file ends with the final state.
func (m *Meter) Complete(w Work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Show(w.Describe(time.Since(m.since), m.f.IO.ErrTTY))
}

// Note replaces the progress line with text. The next update redraws the line.
func (m *Meter) Note(text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Clear()
	m.f.Note(text)
}

// Caution is like Note for a warning that must also reach programs that ask for JSON. See Factory.Caution.
func (m *Meter) Caution(code, text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Clear()
	m.f.Caution(code, text)
}

// Clear erases the progress line, so that a stale percentage is not left above the result.
func (m *Meter) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Clear()
}
