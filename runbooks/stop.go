package runbooks

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// breach is the reason why a drill stops early. It is the cancellation cause of the steps' context.
type breach struct {
	name   string // name of the result that will report it
	detail string
	at     time.Time
	// criterion is the limit or probe as evaluated at the time of the breach. Its Name is empty for other
	// kinds of breach.
	criterion Criterion
}

func (b *breach) Error() string {
	if b.name == StepFaults {
		return "stopped because " + b.detail
	}
	return "stopped by " + b.name + ": " + b.detail
}

// watchdog stops the steps of a drill at the first breach.
type watchdog struct {
	run   *Run
	steps context.Context // cancelled on a breach, on an interrupt, or after the last step
	stop  context.CancelCauseFunc

	mu       sync.Mutex
	stepEnds time.Time     // deadline of the current step
	later    time.Duration // maximum duration of the remaining steps
}

// doSteps runs the planned steps until one does not pass or a breach occurs, and then their undo commands.
func (r *Run) doSteps(ctx context.Context, steps []Step) {
	w := &watchdog{run: r, stepEnds: time.Now()}
	w.steps, w.stop = context.WithCancelCause(ctx)
	for _, s := range steps {
		w.later += r.limited(s).Within + s.Hold + r.mostProlongation()
	}
	r.began = r.report.Verdict == Pass
	r.stepsBegan = time.Now()
	r.verifier.owner = r.Owner
	r.verifier.before = r.exposure.cluster

	// Relieve runs concurrently with the last command and the undo commands, so that none of them can prolong
	// a partition.
	var background sync.WaitGroup
	relieve := sync.OnceFunc(func() { r.relieve(ctx) })
	background.Go(func() { r.watchHealth(w.steps, steps) })
	background.Go(func() { r.watchFaults(w.steps) })
	background.Go(func() {
		for client.Sleep(w.steps, pollInterval) == nil {
			w.check()
		}
		if w.breach() != nil || ctx.Err() != nil {
			relieve()
		}
	})

	for i, s := range steps {
		s = r.limited(s)
		w.check()
		if r.report.Verdict != Pass || w.breach() != nil {
			r.end(s.skipped())
			continue
		}
		r.end(w.try(ctx, s, steps[i+1:]))
	}
	if r.verifies() && w.steps.Err() == nil {
		r.look(w.steps)
	}
	w.witness()
	w.stop(nil)
	r.faultsEnded = time.Now()

	r.aborted = r.report.Verdict == Aborted
	r.breach = w.breach()
	if r.breach != nil {
		r.report.StoppedBy = r.breach.name
		r.report.StoppedAt = r.breach.at.UTC()
	}
	r.endFaults()
	if len(r.undos) > 0 {
		background.Go(relieve)
	}
	r.undoAll(ctx)
	background.Wait()
}

func (r *Run) relieve(ctx context.Context) {
	if r.Relieve == nil || r.Book.Fault == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanWithin)
	defer cancel()
	r.Relieve(ctx)
}

// try runs s, including its hold, and extends any faults that rest would heal too early. ctx is cancelled
// only by an interrupt.
func (w *watchdog) try(ctx context.Context, s Step, rest []Step) Result {
	// A drill without faults restarts or reseeds members. Stopping such a step halfway would leave a member down.
	acting := w.steps
	if w.run.Book.Fault == 0 {
		acting = ctx
	}

	w.begin(s.Within + s.Hold + w.run.mostProlongation())
	result := w.run.tryDrained(acting, s)
	switch {
	case s.optional && acting.Err() == nil && wasRefused(s, result):
		result.Verdict = Pass
		result.Warning = true
	case result.Verdict == Pass:
		w.hold(s, rest, &result)
	}

	if result.Verdict == Fail && interruptedSoon(ctx) {
		result.Verdict = Aborted
	}
	if b := w.breach(); b != nil && result.Verdict == Aborted {
		result.Verdict = Inconclusive // The result of the limit or the probe decides.
		result.Detail = b.Error()
	}
	return result
}

// wasRefused reports whether s failed to take effect. If a step waits for writes and the cluster accepts
// none, that is a real failure rather than a refusal.
func wasRefused(s Step, result Result) bool {
	return result.Verdict == Inconclusive || result.Verdict == Fail && s.Writes == 0
}

// hold waits after a successful step, first for s.Hold and then for as long as the probes need.
func (w *watchdog) hold(s Step, rest []Step, result *Result) {
	if slices.Contains(s.Until, "healthy") {
		w.run.exposure.recovered()
	}
	if l, own := w.run.clients.(*ledger); own && s.spreads {
		l.spread()
	}
	if s.Hold == 0 && w.run.mostProlongation() == 0 {
		return
	}

	w.shorten(s.Hold + w.run.mostProlongation())
	var err error
	if pause := w.run.exposure.takeAdded() + s.Hold; pause > 0 {
		err = client.Sleep(w.steps, pause)
	}

	if err == nil {
		var prolonged time.Duration
		prolonged, err = w.run.prolong(w.steps, rest)
		if prolonged > 0 {
			result.LimitMS += prolonged.Milliseconds()
			result.addDetail("held " + tenths(prolonged) + " longer for the probes")
		}
	}
	if err != nil {
		result.Verdict = Aborted
		result.Detail = err.Error()
	}
	result.finish()
}

// interruptedSoon reports whether ctx is cancelled within one poll interval. The terminal also sends Ctrl-C
// to the running command, which may fail before this process has handled the signal.
func interruptedSoon(ctx context.Context) bool { return client.Sleep(ctx, pollInterval) != nil }

// begin records the start of a step that takes at most d.
func (w *watchdog) begin(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stepEnds = time.Now().Add(d)
	w.later -= d
}

// shorten records that the current step ends within d.
func (w *watchdog) shorten(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stepEnds = time.Now().Add(d)
}

// check stops the steps if there is a breach.
func (w *watchdog) check() {
	if !w.run.began || w.steps.Err() != nil {
		return
	}
	w.witness()
	w.run.excuseProbes()

	w.mu.Lock()
	left := max(0, time.Until(w.stepEnds)) + w.later
	w.mu.Unlock()

	if b := w.run.findBreach(left); b != nil {
		b.at = time.Now()
		w.stop(b)
	}
}

// witness notes the probes that pass during a fault.
func (w *watchdog) witness() {
	if w.run.beside != nil {
		w.run.exposure.witness(w.run.beside.probes)
	}
}

// breach returns the breach that has stopped the steps, or nil.
func (w *watchdog) breach() *breach {
	b, _ := context.Cause(w.steps).(*breach)
	return b
}

// findBreach returns the reason why the drill can no longer pass, or nil. left is the maximum duration of the
// remaining steps.
func (r *Run) findBreach(left time.Duration) *breach {
	criteria := r.Book.Limits.judge(r.bestCase(left))
	if r.beside != nil {
		for _, p := range r.beside.probes {
			c, _ := p.found()
			criteria = append(criteria, c)
		}
	}
	for _, c := range criteria {
		if c.Verdict == Fail {
			return &breach{name: c.Name, detail: c.String(), criterion: c}
		}
	}

	switch missing := r.verifier.missing(); {
	case r.verifier.obstacle() != "":
		return &breach{name: StepFaults, detail: r.verifier.obstacle()}
	case missing != "" && !r.Owner.Scripted:
		return &breach{name: StepFaults, detail: missing}
	case r.beside != nil && r.beside.loadHasEnded():
		return &breach{name: StepLoad, detail: "the load has exited"}
	case r.violated():
		return &breach{name: StepLinearizable, detail: "the history has a violation"}
	}
	return nil
}

// recoveryAllowance is how long the clients are assumed to write after the last step, while the cluster recovers.
const recoveryAllowance = 5 * time.Second

// bestCase projects the final measurement, assuming that all remaining writes succeed instantly. The p99 and
// failed limits apply to the whole run, so an election in the first second must not stop a drill that would
// have passed.
func (r *Run) bestCase(left time.Duration) Measurement {
	perSecond := float64(clients * time.Second / rest)
	if l, ok := r.clients.(*ledger); ok && len(l.writers) > clients {
		perSecond *= 2 // Together, the sharded collection's clients write as fast as the others.
	}

	switch m := r.clients.(type) {
	case interface{ after(uint64) Measurement }:
		return m.after(uint64(perSecond * (left + r.Calm + recoveryAllowance).Seconds()))
	case Metered:
		return Measurement{LongestPause: m.Pause()}
	}
	return Measurement{}
}
