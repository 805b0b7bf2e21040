package waits

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
)

const (
	// reportAfter is how long a wait must last before it is reported. A read with the default timeout has
	// failed by then, with a more informative error.
	reportAfter = 5 * time.Second
	// repeatAfter is how long a command must be silent before a wait is reported again. Commands that show
	// progress print more often than this.
	repeatAfter = time.Minute
	// momentary is how long a wait must last before it supersedes an earlier one. It exceeds a read's default
	// per-member timeout, so that individual attempts do not hide the retry loop around them.
	momentary = 3 * time.Second
	// noticeable is how long a wait lasts before it counts towards a series, and the longest pause within one.
	noticeable = time.Second
	checkEvery = time.Second
)

// eraseLine clears a progress line on a terminal.
const eraseLine = "\r\x1b[K"

// Reporter prints a line when a command has been waiting without output. It is safe for concurrent use.
//
// It prints complete lines, even on a terminal, because a line that is redrawn would have to be erased before
// each write to standard output.
type Reporter struct {
	mu       sync.Mutex
	waits    []*wait             // ordered by start time
	retries  map[string]retry    // by method and path
	reported map[*wait]time.Time // the waits that were reported within the last repeatAfter, and when
	mutes    int
	spokeAt  time.Time // when the command last printed something
	// series spans the most recent run of back-to-back noticeable waits. A command that sends three requests
	// to a dead member is silent for a long time, even though each request is short.
	series struct{ since, until time.Time }

	// output has its own lock, so that a blocked stream does not block requests. Acquire it before mu.
	output struct {
		sync.Mutex
		to      io.Writer
		midLine bool // the last line has text and no line break yet
	}
}

// Start returns a reporter that writes to notes, and a context that carries it. The command must write its own notes to the
// reporter from then on. No line is written after stop has returned.
func Start(ctx context.Context, notes io.Writer) (r *Reporter, carrying context.Context, stop func()) {
	r = &Reporter{retries: map[string]retry{}, reported: map[*wait]time.Time{}}
	r.output.to = notes

	// The reporter outlasts an interrupt, after which a command may still wait while it cleans up.
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var done sync.WaitGroup
	done.Go(func() { r.run(running) })
	return r, context.WithValue(ctx, reporterKey{}, r), func() {
		cancel()
		done.Wait()
	}
}

// Write prints a note from the command. The note is assumed to explain any waits that began before it.
func (r *Reporter) Write(note []byte) (int, error) {
	r.output.Lock()
	defer r.output.Unlock()
	if len(note) > 0 {
		r.output.midLine = !bytes.HasSuffix(note, []byte("\n")) && !bytes.HasSuffix(note, []byte(eraseLine))
		r.Spoke()
	}
	return r.output.to.Write(note)
}

// Spoke has the effect of Write for a message that the command has written to another stream.
func (r *Reporter) Spoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spokeAt = time.Now()
}

func (r *Reporter) begin(w *wait) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waits = append(r.waits, w)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waits = slices.DeleteFunc(r.waits, func(other *wait) bool { return other == w })

		if now := time.Now(); w.delay(now) >= noticeable {
			r.series.since = r.seriesStartLocked(w)
			r.series.until = now
		}
	}
}

// seriesStartLocked returns the start of the series that w continues, or w's own start if it continues none.
// REQUIRES: r.mu held.
func (r *Reporter) seriesStartLocked(w *wait) time.Time {
	continues := w.since.After(r.series.since) && w.since.Sub(r.series.until) < noticeable
	if continues {
		return r.series.since
	}
	return w.since
}

// addMutes adds n to the mute count. It waits for any write in progress, so that nothing is printed after
// muting.
func (r *Reporter) addMutes(n int) {
	r.output.Lock()
	defer r.output.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mutes += n
	r.spokeAt = time.Now() // Time spent at a prompt does not count as silence.
}

func (r *Reporter) run(ctx context.Context) {
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		w := r.due()
		if w == nil {
			continue
		}
		var remark string
		if w.remark != nil {
			remark = "; " + w.remark(ctx)
		}
		r.report(w, remark)
	}
}

// report prints the line for w. It first checks that w is still due, because computing remark may have taken
// seconds.
func (r *Reporter) report(w *wait, remark string) {
	r.output.Lock()
	defer r.output.Unlock()
	if current := r.due(); current == nil || current.what != w.what {
		return
	}

	now := time.Now()
	waited := now.Sub(w.since).Truncate(time.Second)
	line := words.Clean(fmt.Sprintf("waiting for %s (%s)%s", w.what, waited, remark), true)
	if r.output.midLine {
		line = "\n" + line
	}
	_, _ = fmt.Fprintln(r.output.to, line) // There is no other place to report a failure.
	r.output.midLine = false

	r.mu.Lock()
	defer r.mu.Unlock()
	r.reported[w] = now
}

// due returns the wait that is to be reported now, or nil.
func (r *Reporter) due() *wait {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(r.retries, func(_ string, failed retry) bool { return !now.Before(failed.expires) })
	maps.DeleteFunc(r.reported, func(_ *wait, at time.Time) bool { return now.Sub(at) >= repeatAfter })

	w := r.innermostLocked(now)
	if w == nil || w.delay(now) < reportAfter {
		w = r.seriesLocked(now)
	}
	if w == nil || w.delay(now) < reportAfter || r.mutes > 0 {
		return nil
	}

	explainedByCommand := r.spokeAt.After(w.since) && now.Sub(r.spokeAt) < repeatAfter
	if explainedByCommand {
		return nil
	}
	for earlier := range r.reported {
		// A series of slow requests is a new wait each time, but with the same text.
		isRepetition := earlier.what == w.what
		isLessSpecific := !w.since.After(earlier.since)
		if isRepetition || isLessSpecific {
			return nil
		}
	}
	return w
}

// seriesLocked returns the latest noticeable wait as if it had begun with its series, or nil. REQUIRES: r.mu held.
func (r *Reporter) seriesLocked(now time.Time) *wait {
	for _, w := range slices.Backward(r.waits) {
		if w.delay(now) >= noticeable {
			whole := *w
			whole.since = r.seriesStartLocked(w)
			return &whole
		}
	}
	return nil
}

// innermostLocked returns the latest wait that is not momentary, or nil. The waits around it are not to blame while it lasts.
// REQUIRES: r.mu held.
func (r *Reporter) innermostLocked(now time.Time) (latest *wait) {
	consider := func(w *wait) {
		if w.delay(now) >= momentary && (latest == nil || w.since.After(latest.since)) {
			latest = w
		}
	}
	for _, w := range slices.Backward(r.waits) {
		consider(w)
	}
	for _, failed := range r.retries {
		consider(failed.wait)
	}
	return latest
}
