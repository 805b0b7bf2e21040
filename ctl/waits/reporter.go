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

	"github.com/tidaldb/tidal/tui/words"
)

const (
	// reportAfter is how long a wait lasts before it is reported. A read with the default timeout has failed by then, and its
	// error says more.
	reportAfter = 5 * time.Second
	// repeatAfter is how long a command is silent before a wait is reported again. A command that shows its progress repeats that
	// more often.
	repeatAfter = time.Minute
	// momentary is how long a wait lasts before it takes the place of an earlier one. It is above the time after which a read with
	// default settings gives up on a member, so that the attempts of a retry do not hide the retry.
	momentary = 3 * time.Second
	// noticeable is how long a wait lasts before it counts towards a series, and the longest pause within one.
	noticeable = time.Second
	checkEvery = time.Second
)

// eraseLine removes a line of progress from a terminal.
const eraseLine = "\r\x1b[K"

// Reporter writes a line when a command waits in silence. It is safe for concurrent use.
//
// It writes whole lines, also on a terminal. A line that is redrawn would have to be erased before each write to standard output.
type Reporter struct {
	mu       sync.Mutex
	waits    []*wait             // in the order of their beginning
	retries  map[string]retry    // by method and path
	reported map[*wait]time.Time // the waits that were reported within the last repeatAfter, and when
	mutes    int
	spokeAt  time.Time // when the command has last written something
	// series is the latest time that the command has spent in noticeable waits, one after the other. A command that asks a dead member
	// three questions is silent for long, although no single request is.
	series struct{ since, until time.Time }

	// output is apart from mu, so that a blocked stream does not block requests. It is taken before mu.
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

// Write passes on a note of the command. The note is assumed to explain the waits that have begun before it.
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

// seriesStartLocked returns when the series began that w continues, or else when w did. REQUIRES: r.mu held.
func (r *Reporter) seriesStartLocked(w *wait) time.Time {
	continues := w.since.After(r.series.since) && w.since.Sub(r.series.until) < noticeable
	if continues {
		return r.series.since
	}
	return w.since
}

// addMutes also waits for a line that is being written, so that none follows the call.
func (r *Reporter) addMutes(n int) {
	r.output.Lock()
	defer r.output.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mutes += n
	r.spokeAt = time.Now() // The time that a user has needed for an answer is no silence of the command.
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

// report writes the line for a wait, unless that is no longer due: its remark may have taken seconds.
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
