package runbooks

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// A drill prolongs a fault that is too short to test its probes. It waits before the step that would end the fault, and it rewrites a
// command whose fault ends automatically. It never prolongs an outage of the cluster: that does real harm, and fails any application.

// mostProlongation is by how much a step may have to prolong the faults. A drill without faults restarts or reseeds members, which takes as
// long as it does in earnest.
func (r *Run) mostProlongation() time.Duration {
	if r.beside == nil || r.Book.Fault == 0 {
		return 0
	}
	return r.Book.FaultForProbes()
}

// prolong waits while the next of the steps would end a fault too soon, and returns for how long. All faults end after the last step.
func (r *Run) prolong(ctx context.Context, rest []Step) (time.Duration, error) {
	if r.mostProlongation() == 0 {
		return 0, nil
	}

	ends := func(*faultSpan) bool { return true }
	if len(rest) > 0 {
		ends = endedBy(r.effectsOf(rest[0]))
	}

	// The time of a stall or of an excuse does not count for a probe. This bounds the wait if there are many.
	limit := 2 * r.mostProlongation()

	began := time.Now()
	var waited time.Duration
	for waited < limit {
		r.exposure.witness(r.beside.probes)
		short := r.exposure.tooShort(r.beside.probes, ends, r.stalls.within)
		if short == nil || !r.bearable(ctx, short) {
			break
		}

		if err := client.Sleep(ctx, pollInterval); err != nil {
			return waited, err
		}
		waited = time.Since(began)
	}
	return waited, nil
}

// endedBy returns a function that reports whether a command with these effects may end a fault.
func endedBy(effects []harm.Effect) func(*faultSpan) bool {
	return func(f *faultSpan) bool {
		return slices.ContainsFunc(effects, func(e harm.Effect) bool { return f.curedBy(e) || f.observed && e.Unknown })
	}
}

// tooShort returns a fault that is about to end, and that a probe needs for longer; nil: there is none.
func (e *exposure) tooShort(probes []*probing, ends func(*faultSpan) bool, stalled stallMeter) *faultSpan {
	e.mu.Lock()
	defer e.mu.Unlock()

	now := time.Now()
	faults := e.judgedLocked()
	var longest time.Duration
	for _, f := range faults {
		longest = max(longest, f.lasted(f.certainUntil(now), stalled))
	}

	for _, f := range faults {
		if f.sure.IsZero() || !f.lastsBeyond(now) || !ends(f) {
			continue
		}

		needs := func(p *probing) bool {
			proven := longest > p.leastFault() && slices.Contains(f.survived, p) && !p.fails()
			from := p.countsFrom(f.sure)
			until := f.certainUntil(now)
			return !proven && until.Sub(from)-stalled(from, until) < p.sureFault()
		}
		if slices.ContainsFunc(probes, needs) {
			return f
		}
	}
	return nil
}

// bearable reports whether the cluster works with its present faults, so that one of them may be prolonged.
func (r *Run) bearable(ctx context.Context, f *faultSpan) bool {
	clients, metered := r.clients.(Metered)
	nearLimit := metered && r.Book.Limits.Pause > 0 && clients.Pause() > r.Book.Limits.Pause/2
	if nearLimit && f.fault.Slow {
		return false
	}
	if r.exposure.costlyWith() {
		return false
	}
	if !r.exposure.hasUnknown() {
		return true
	}

	// Only the status shows what a command of unknown effect has done.
	ctx, cancel := context.WithTimeout(ctx, r.mostProlongation())
	defer cancel()
	s, err := r.Status(ctx)
	if err != nil {
		return false
	}

	lost := s.Quorum.Up < s.Quorum.Needed || slices.Contains(api.ReadyCopies(s.Shards), 0)
	if lost {
		r.exposure.markFatal()
	}
	return !lost
}

// hasUnknown reports whether a step has run a command of unknown effect.
func (e *exposure) hasUnknown() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.faults, func(f *faultSpan) bool { return f.unknown })
}

// markFatal notes that the cluster lacks its majority or a shard now.
func (e *exposure) markFatal() {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, f := range e.activeLocked(time.Now()) {
		f.fatal = true
	}
	if e.episode != nil {
		e.episode.fatal = true
	}
}

// lengthened returns a command whose fault lasts for long enough, and the time that this adds, if the step has a single command of
// tidalctl whose fault would end before a probe could fail. Otherwise the time is 0.
func (r *Run) lengthened(s Step) (command string, added time.Duration) {
	line := strings.TrimSpace(s.Command)
	single := strings.HasPrefix(line, "tidalctl ") && !strings.ContainsAny(line, "|&;<>()$`\\#\n") && !strings.Contains(line, " -- ")
	needed := r.mostProlongation()
	if !single || needed == 0 {
		return "", 0
	}

	effects := r.effectsOf(s)
	if len(effects) == 0 {
		return "", 0
	}

	// The effects of one command differ only in their members. A slow member takes no application down, however long it is slow.
	first := effects[0]
	timed := harms(first) && !first.Fault.Slow && (first.For > 0 || first.Stops)
	short := slices.ContainsFunc(r.Book.Probes, func(p Probe) bool { return first.For <= p.leastFault() })
	if !timed || !short {
		return "", 0
	}

	longer := " --for " + durationText(needed) // The last flag of a name applies.
	if first.For > 0 || len(effects) == 1 {
		if r.exposure.costlyWith(effects...) {
			return "", 0
		}
		return line + longer, needed - first.For
	}

	// A restart takes its members in turn, but with --for it would stop them together.
	var restarts []string
	for _, e := range effects {
		member := e.Fault.Members[0]
		if r.exposure.costlyWith(e) || plainText(member) != nil {
			return "", 0
		}
		restarts = append(restarts, "tidalctl faults restart "+member+longer)
	}
	return strings.Join(restarts, " && "), needed * time.Duration(len(restarts))
}

// takeAdded returns how much is left of the time by which the last command has lengthened its fault. The drill waits for that long,
// so that the later steps find the fault as their author has planned it, and overlap it no more than they would have.
func (e *exposure) takeAdded() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()

	left := max(0, min(e.added, time.Until(e.addedUntil)))
	e.added = 0
	return left
}

// excuseProbes excuses the probes that need writes while the cluster takes none.
func (r *Run) excuseProbes() {
	if r.beside == nil || !slices.ContainsFunc(r.Book.Probes, func(p Probe) bool { return p.NeedsWrites }) {
		return
	}

	clients, metered := r.clients.(Metered)
	paused := metered && clients.Pause() > patience
	if !paused && !r.exposure.costlyWith() {
		return
	}
	for _, p := range r.beside.probes {
		if p.NeedsWrites {
			p.excuse()
		}
	}
}
