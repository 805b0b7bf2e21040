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

// A drill extends any fault that is too short to test its probes. It either delays the step that would heal
// the fault, or rewrites a command whose fault expires automatically. It never extends a cluster outage,
// which would do real harm and would fail any application.

// mostProlongation returns the longest time by which a step may need to extend the faults. It is 0 for drills
// that only restart or reseed members, because those operations already take as long as they do in
// production.
func (r *Run) mostProlongation() time.Duration {
	if r.beside == nil || r.Book.Fault == 0 {
		return 0
	}
	return r.Book.FaultForProbes()
}

// prolong waits for as long as the next step, rest[0], would heal a fault too early, and returns the time it
// waited. If rest is empty, all faults are about to be healed.
func (r *Run) prolong(ctx context.Context, rest []Step) (time.Duration, error) {
	if r.mostProlongation() == 0 {
		return 0, nil
	}

	ends := func(*faultSpan) bool { return true }
	if len(rest) > 0 {
		ends = endedBy(r.effectsOf(rest[0]))
	}

	// Stalls and excused periods do not count as probe time, so bound the wait in case there are many.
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

// tooShort returns a fault that is about to be healed although a probe still needs it, or nil.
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

// bearable reports whether the cluster is tolerating its current faults well enough for f to be extended.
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

// markFatal records that the cluster has lost quorum or a shard under the active faults.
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

// lengthened rewrites s's command so that its fault lasts long enough for the probes, and returns the added
// time. This applies only to a single tidalctl command whose fault would expire before a probe could fail.
// Otherwise, added is 0.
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

	// One command's effects differ only in their members. A slowdown is not extended, because it does not
	// take an application down.
	first := effects[0]
	timed := harms(first) && !first.Fault.Slow && (first.For > 0 || first.Stops)
	short := slices.ContainsFunc(r.Book.Probes, func(p Probe) bool { return first.For <= p.leastFault() })
	if !timed || !short {
		return "", 0
	}

	longer := " --for " + durationText(needed) // If a flag is repeated, the last value wins.
	if first.For > 0 || len(effects) == 1 {
		if r.exposure.costlyWith(effects...) {
			return "", 0
		}
		return line + longer, needed - first.For
	}

	// "faults restart" normally restarts members one at a time, but with --for it would stop them all
	// together.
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

// takeAdded returns and clears the remainder of the last fault's extension. The drill waits for that long, so
// that later steps overlap the fault no more than their author intended.
func (e *exposure) takeAdded() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()

	left := max(0, min(e.added, time.Until(e.addedUntil)))
	e.added = 0
	return left
}

// excuseProbes ignores the failures of probes that need writes while the cluster cannot accept any.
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
