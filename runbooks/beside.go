package runbooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Load is a user-supplied load generator. The drill starts it before the first step and stops it after the
// last.
type Load struct {
	Command string // empty if there is no load
	Dir     string // working directory; defaults to the current one
}

// Probe is a user-supplied command that runs repeatedly during a drill. An attempt passes if it exits with
// code 0.
type Probe struct {
	Name    string // defaults to the command
	Command string
	Dir     string // working directory; defaults to the current one

	Every time.Duration // interval between the starts of attempts; defaults to 1s
	// Timeout limits each attempt. It defaults to MayFailFor or 2s, whichever is longer.
	Timeout time.Duration
	// MayFailFor is the longest tolerated outage, from the start of a failed attempt to the start of the next
	// successful one.
	MayFailFor time.Duration
	// NeedsWrites means that the probe depends on writes, so its failures are ignored while the cluster
	// cannot accept any.
	NeedsWrites bool
}

// Names of the extra steps in a drill that has a load or probes.
const (
	StepBeside = "the load and the probes start"
	StepLoad   = "the load runs to the end"
)

const (
	// DefaultStartWithin gives the load time to start the application that is being probed.
	DefaultStartWithin = 30 * time.Second
	// MinStartWithin is the smallest allowed StartWithin. It has to exceed loadGrace.
	MinStartWithin = time.Second
	// probeRecovery is how long a probe keeps running after exceeding its limit, so that the report shows
	// whether it recovers.
	probeRecovery = 3 * time.Second
	// loadGrace is how long the load must run before the first fault. A mistyped command will have exited by
	// then.
	loadGrace = 500 * time.Millisecond
)

func (p Probe) title() string { return "probe: " + cmp.Or(p.Name, firstLine(p.Command)) }

// beside runs a drill's load and probes in the background, each in its own goroutine, until stop is called.
type beside struct {
	load    Load
	probes  []*probing
	execute func(ctx context.Context, line, dir string) error

	cancel  context.CancelFunc // nil until start is called
	running sync.WaitGroup

	loadEnded chan struct{} // closed when the load exits
	loadErr   error         // valid once loadEnded is closed
	loadAt    time.Time     // exit time; valid once loadEnded is closed
}

// probing is a running probe and its results so far.
type probing struct {
	Probe
	name string
	now  chan struct{} // triggers an immediate attempt

	mu       sync.Mutex
	passed   time.Time // start of the last successful attempt, or zero
	passedAt time.Time // end of the last successful attempt
	failing  time.Time // start of the current run of failures, or zero
	longest  time.Duration
	why      string // reason for the most recent failure
	attempts int
	current  time.Time // start of the attempt in progress, or zero
	first    time.Time // start of the first successful attempt or, until there is one, of the first attempt
	outages  []Outage  // completed outages

	quickest time.Duration // duration of the fastest successful attempt
	waits    []Outage      // successful attempts that took much longer than quickest
	excused  time.Time     // failures of attempts that started before this time are ignored
}

// planBeside fills in the placeholders of the load and the probes. It returns nil if the drill has neither.
func (r *Run) planBeside(s api.Status) (_ *beside, err error) {
	if r.Book.Load.Command == "" && len(r.Book.Probes) == 0 {
		return nil, nil
	}
	if r.Beside == nil {
		return nil, errors.New("the drill has a load or probes, but this run cannot start them")
	}
	v := values{began: s, now: s, tls: r.Args.TLS}
	b := &beside{load: r.Book.Load, execute: r.Beside, loadEnded: make(chan struct{})}
	b.load.Command, err = replace(b.load.Command, v.of)
	if err != nil {
		return nil, fmt.Errorf("the load: %w", err)
	}
	for _, p := range r.Book.Probes {
		x := &probing{Probe: p.withDefaults(), name: p.title(), now: make(chan struct{}, 1)}
		x.Command, err = replace(p.Command, v.of)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", x.name, err)
		}
		b.probes = append(b.probes, x)
	}
	return b, nil
}

// names returns the names of the results that endBeside adds.
func (b *beside) names() (names []string) {
	if b == nil {
		return nil
	}
	for _, p := range b.probes {
		names = append(names, p.name)
	}
	if b.load.Command != "" {
		names = append(names, StepLoad)
	}
	return names
}

// start launches the load and the probes, and returns once the load has survived loadGrace and each probe has
// passed. They keep running until stop is called, even if ctx is cancelled.
func (b *beside) start(ctx context.Context) error {
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b.cancel = cancel
	ready := time.Now()
	if b.load.Command != "" {
		ready = ready.Add(loadGrace)
		b.running.Go(func() {
			b.loadErr = b.execute(life, b.load.Command, b.load.Dir)
			b.loadAt = time.Now()
			close(b.loadEnded)
		})
	}
	for _, p := range b.probes {
		b.running.Go(func() { p.repeat(life, b.execute) })
	}
	for {
		waits := slices.IndexFunc(b.probes, func(p *probing) bool { return !p.passedSince(time.Time{}) })
		switch {
		case b.loadHasEnded():
			return errors.New(b.loadEnd())
		case waits < 0 && !time.Now().Before(ready):
			return nil
		}
		if err := client.Sleep(ctx, pollInterval/10); err != nil && waits >= 0 {
			_, why := b.probes[waits].found()
			return fmt.Errorf("%s did not pass before the first fault (raise start_within to give it more time): %s: %w", b.probes[waits].name, why, err)
		} else if err != nil {
			return err
		}
	}
}

// stop cancels the load and the probes and waits for their processes to exit.
func (b *beside) stop() {
	if b != nil && b.cancel != nil {
		b.cancel()
		b.running.Wait()
	}
}

func (b *beside) loadHasEnded() bool {
	select {
	case <-b.loadEnded:
		return true
	default:
		return false
	}
}

// loadEnd describes how the load exited.
func (b *beside) loadEnd() string {
	if b.loadErr == nil {
		return "the load exited with code 0 before the drill finished; it must run until it is stopped"
	}
	return "the load exited before the drill finished: " + reason(b.loadErr)
}

// stopWarning returns a warning if the load, which ended with err when it was stopped, reported a failure of its
// own. This does not fail the drill, because many programs respond to SIGTERM with an error.
func stopWarning(err error) string {
	const signalExits = 128 // A shell adds the signal's number to this.

	failed, ok := errors.AsType[*CommandError](err)
	if !ok || failed.Exit <= 0 || failed.Exit > signalExits {
		return ""
	}
	return "warning: when the load was stopped, " + reason(err)
}

func reason(err error) string {
	if failed, ok := errors.AsType[*CommandError](err); ok && failed.Why != "" {
		return failed.Why
	}
	return err.Error()
}

// repeat makes one attempt at a time until ctx ends.
func (p *probing) repeat(ctx context.Context, execute func(ctx context.Context, line, dir string) error) {
	for {
		began := p.begin()
		attempt, cancel := context.WithTimeout(ctx, p.Timeout)
		err := execute(attempt, p.Command, p.Dir)
		if err != nil && attempt.Err() != nil {
			err = errors.New("it timed out after " + durationText(p.Timeout))
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		p.record(began, err)
		select {
		case <-ctx.Done():
			return
		case <-p.now:
		case <-time.After(time.Until(began.Add(p.Every))):
		}
	}
}

// begin records that an attempt begins now, and returns that time.
func (p *probing) begin() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = time.Now()
	return p.current
}

// record stores the result of an attempt. Failures before the first success are ignored, because the
// application is still starting.
func (p *probing) record(began time.Time, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts++
	p.current = time.Time{}
	if firstPass := err == nil && p.passed.IsZero(); firstPass || p.first.IsZero() {
		p.first = began
	}

	if err == nil {
		if !p.failing.IsZero() {
			p.longest = max(p.longest, began.Sub(p.failing))
			p.outages = withOutage(p.outages, Outage{From: p.failing.UTC(), To: began.UTC(), Why: p.why})
		}
		p.recordWaitLocked(began)
		p.passed, p.passedAt, p.failing = began, time.Now(), time.Time{}
		return
	}
	p.why = reason(err)
	if p.passed.IsZero() || began.Before(p.excused) {
		return
	}
	if p.failing.IsZero() {
		p.failing = began
	}
	p.longest = max(p.longest, time.Since(p.failing), time.Microsecond)
}

// excuse closes the current outage. If the attempt in progress fails, that failure is ignored too.
func (p *probing) excuse() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.excused = time.Now()
	if !p.failing.IsZero() {
		p.outages = withOutage(p.outages, Outage{From: p.failing.UTC(), To: p.excused.UTC(), Why: p.why})
		p.failing = time.Time{}
	}
}

// countsFrom returns the earliest time, at or after t, when failures are not excused.
func (p *probing) countsFrom(t time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.excused.After(t) {
		return p.excused
	}
	return t
}

// fails reports whether the last attempt has failed.
func (p *probing) fails() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.failing.IsZero()
}

func (p *probing) passedSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.passed.IsZero() && !p.passed.Before(t)
}

// passedWithin reports whether the last successful attempt ran entirely between from and to.
func (p *probing) passedWithin(from, to time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.passed.After(from) && p.passedAt.Before(to)
}

// found evaluates the attempts so far and returns the reason for the most recent failure.
func (p *probing) found() (c Criterion, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.failing.IsZero() { // The failure lasts at least until the beginning of the next attempt that can pass.
		p.longest = max(p.longest, cmp.Or(p.current, time.Now()).Sub(p.failing))
	}

	c = Criterion{Name: p.name, Kind: KindProbe, Verdict: Pass, Measured: milliseconds(p.longest), Limit: milliseconds(p.MayFailFor), Unit: "ms"}
	if p.longest > p.MayFailFor {
		c.Verdict = Fail
	}
	if p.attempts == 0 {
		return c, "its first attempt has not finished"
	}
	return c, p.why
}

// finish waits until an attempt that began after since has passed, or the probe has exceeded its limit. Otherwise a failure that
// begins just before the end, and never ends, would pass.
func (p *probing) finish(ctx context.Context, since time.Time) {
	p.now <- struct{}{}
	for !p.passedSince(since) {
		c, _ := p.found()
		hopeless := c.Verdict == Fail && time.Since(since) >= probeRecovery
		if hopeless || client.Sleep(ctx, pollInterval/10) != nil {
			return
		}
	}
}

// endBeside evaluates the probes and the load, and stops them.
func (r *Run) endBeside(ctx context.Context) {
	b := r.beside
	if b == nil {
		return
	}
	since := time.Now()
	for _, p := range b.probes {
		if r.judgeable() {
			p.finish(ctx, since)
		}
		r.report.Probes = append(r.report.Probes, p.series())
		c, why := p.found()
		switch {
		case c.Verdict != Fail:
			r.endCriterion(ctx, c, r.doubtAbout(p))
		case p.passedSince(since):
			r.endCriterion(ctx, c, remark{text: ": " + why})
		default:
			r.endCriterion(ctx, c, remark{text: ", and it has not recovered: " + why})
		}
	}
	early := b.loadHasEnded()
	b.stop()
	if b.load.Command == "" {
		return
	}
	result := Result{Name: StepLoad, Kind: KindLoad, Command: b.load.Command, Verdict: Pass, StartedAt: b.loadAt.UTC(), EndedAt: b.loadAt.UTC()}
	switch {
	case !r.judgeable():
		result.Verdict = Skipped
	case early && b.loadErr == nil: // The load was not running during the faults, so the drill proves nothing about it.
		result.Verdict, result.Detail = Inconclusive, b.loadEnd()
	case early:
		result.Verdict, result.Detail = Fail, b.loadEnd()
	default:
		result.Detail = stopWarning(b.loadErr)
	}
	r.excuseStep(&result)
	r.end(result)
}
