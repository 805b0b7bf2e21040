package runbooks

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// A probe proves nothing about a fault that ends before the probe could have failed. This file records how
// long a drill's faults last and what each probe does meanwhile. prolong.go extends faults as needed, and
// doubts.go evaluates any that remain too short.

// withDefaults returns p with the defaults for Every and Timeout filled in.
func (p Probe) withDefaults() Probe {
	p.Every = cmp.Or(p.Every, time.Second)
	p.Timeout = cmp.Or(p.Timeout, max(p.MayFailFor, 2*time.Second))
	return p
}

// leastFault returns the shortest fault that can make the probe fail: one interval plus its tolerance.
func (p Probe) leastFault() time.Duration { return p.withDefaults().Every + p.MayFailFor }

// sureFault returns how long a fault must last to guarantee that the probe fails if the application is down
// throughout. It includes the timeout, because the last attempt may block until the fault ends and then pass.
func (p Probe) sureFault() time.Duration { return p.leastFault() + p.withDefaults().Timeout }

// FaultForProbes returns how long a fault must last so that each probe fails if the application does not survive it; 0 without probes.
func (b Runbook) FaultForProbes() (d time.Duration) {
	for _, p := range b.Probes {
		d = max(d, p.sureFault())
	}
	return d
}

// Hold returns the effective Args.Hold, given the value that the operator asked for. If asked is 0, a
// built-in drill holds its fault for FaultForProbes. Other faults are extended only if they turn out to be
// too short.
func (b Runbook) Hold(asked time.Duration) time.Duration {
	if builtIn := b.Runs != ""; asked == 0 && builtIn && b.Fault > 0 {
		return b.FaultForProbes()
	}
	return asked
}

// exposure tracks when each of a drill's faults may have been active. It is safe for concurrent use.
type exposure struct {
	cluster api.Status // status before the first step

	mu     sync.Mutex
	faults []*faultSpan

	// The effect of an unknown command can only be observed through the cluster status. episode is the
	// current unhealthy period, and seen is the longest one so far. Either may be nil.
	episode, seen *faultSpan

	// added is how much the last command's fault was extended, and addedUntil is when that fault expires.
	added      time.Duration
	addedUntil time.Time
}

type faultSpan struct {
	step     string
	fault    harm.Fault
	from, to time.Time // to is zero if the fault lasts until the drill ends it
	cure     string
	remedy   string // advice on extending the fault, with %s for the duration

	// unknown is set if the command's effect is unknown. If it has no undo either, guessed is also set, and
	// the span counts only if the drill has no other fault.
	unknown, guessed bool
	// observed is set for an episode, which any command of unknown effect may end.
	observed bool
	// lastSeen is the time of the latest status that showed an ongoing episode.
	lastSeen time.Time
	// fatal is set if the cluster lost quorum or a shard during the fault, which no application can
	// compensate for.
	fatal bool
	// recovered is set once the cluster is healthy again. For faults such as a lost disk, that is the only
	// sign that they are over.
	recovered bool
	// natural is set for a fault that the operator cannot make longer, such as a reseed.
	natural bool

	// sure is the time from which the fault is known to be active, until it expires or a command starts to
	// heal it. It is zero if that time is unknown or healing has started.
	sure time.Time
	// survived lists the probes that completed a successful attempt while the fault was known to be active.
	survived []*probing
}

const (
	longerHold    = "make a fault last for %[1]s, for example with --hold %[1]s"
	longerFor     = "give that step --for %[1]s, and a hold of %[1]s"
	laterCure     = "hold it for %s before the command that ends it"
	longerScript  = "make the command itself sustain its fault for %s"
	longerRestart = `keep the member down, as "faults restart --for %s" does`
)

// curing records that a command with the given effects is starting, so any faults that it heals are no longer
// known to be active.
func (e *exposure) curing(effects []harm.Effect) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, f := range e.faults {
		if slices.ContainsFunc(effects, func(effect harm.Effect) bool { return f.curedBy(effect) }) {
			f.sure = time.Time{}
		}
	}
}

func (f *faultSpan) curedBy(effect harm.Effect) bool {
	return effect.Ends != "" && f.cure == effect.Ends
}

// add records the effects of s's command, which ran from began to ended. added is how much the drill extended
// its fault.
func (e *exposure) add(s Step, effects []harm.Effect, began, ended time.Time, added time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, effect := range effects {
		for _, f := range e.faults {
			if f.curedBy(effect) && (f.to.IsZero() || f.to.After(ended)) {
				f.to, f.remedy, f.sure = ended, laterCure, time.Time{}
			}
		}

		span := &faultSpan{
			step: s.Name, fault: effect.Fault, from: began, sure: ended, cure: effect.Cure, remedy: longerHold,
			unknown: effect.Unknown, guessed: effect.Unknown && s.Undo == "",
		}
		switch {
		case !harms(effect) && !effect.Unknown:
			continue
		case effect.Brief:
			span.to, span.natural, span.remedy = ended, !effect.Stops, longerRestart
		case effect.For > 0:
			span.to, span.remedy = began.Add(effect.For), longerFor
			e.added = added
			e.addedUntil = span.to
		}

		together := append(e.activeLocked(ended), span)
		if e.costly(together) {
			for _, f := range together {
				f.fatal = true
			}
		}
		e.faults = append(e.faults, span)
	}
}

func harms(e harm.Effect) bool { return len(e.Fault.Members) > 0 || len(e.Fault.Sides) > 0 }

// lastsBeyond reports whether the fault has not ended by t.
func (f *faultSpan) lastsBeyond(t time.Time) bool { return f.to.IsZero() || f.to.After(t) }

// certainUntil returns the time at which the fault would count as ended if a command ended it now. An episode only counts for as long
// as statuses have shown it.
func (f *faultSpan) certainUntil(now time.Time) time.Time {
	if f.lastSeen.IsZero() {
		return now
	}
	return f.lastSeen
}

// activeLocked returns the faults that are active at the given time.
func (e *exposure) activeLocked(at time.Time) (active []*faultSpan) {
	for _, f := range e.faults {
		if f.lastsBeyond(at) && !f.recovered {
			active = append(active, f)
		}
	}
	return active
}

// costly reports whether spans together cause the loss of quorum or a shard, or make the quorum depend on a
// slow member.
func (e *exposure) costly(spans []*faultSpan) bool {
	var faults []harm.Fault
	for _, f := range spans {
		faults = append(faults, f.fault)
	}
	return len(faults) > 0 && slices.ContainsFunc(harm.Checks(e.cluster, faults...), func(c api.Check) bool { return c.Warning })
}

// costlyWith reports whether the active faults would be costly if more were added to them.
func (e *exposure) costlyWith(more ...harm.Effect) bool {
	e.mu.Lock()
	defer e.mu.Unlock()

	spans := e.activeLocked(time.Now())
	for _, effect := range more {
		spans = append(spans, &faultSpan{fault: effect.Fault})
	}
	return e.costly(spans)
}

// recovered notes that the cluster is healthy.
func (e *exposure) recovered() {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, f := range e.faults {
		if !f.fault.Slow && !f.unknown {
			f.recovered = true
		}
	}
}

// judgedLocked returns the faults that the probes are evaluated against.
func (e *exposure) judgedLocked() []*faultSpan {
	faults := slices.DeleteFunc(slices.Clone(e.faults), func(f *faultSpan) bool { return f.guessed })
	switch {
	case len(faults) > 0 || len(e.faults) == 0:
		return faults
	case e.seen == nil:
		return []*faultSpan{e.faults[0]} // The first one is the longest.
	}

	if e.seen != e.episode {
		faults = append(faults, e.seen)
	}
	if e.episode != nil {
		ongoing := *e.episode
		ongoing.lastSeen = ongoing.to
		ongoing.to = time.Time{}
		faults = append(faults, &ongoing)
	}
	return faults
}

// witness notes which probes have passed during each fault that is in effect now.
func (e *exposure) witness(probes []*probing) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, f := range e.faults {
		for _, p := range probes {
			passed := !f.sure.IsZero() && !slices.Contains(f.survived, p) && p.passedSince(f.sure)
			if passed && (f.to.IsZero() || time.Now().Before(f.to)) {
				f.survived = append(f.survived, p)
			}
		}
	}
}

// observe records whether the cluster was healthy in a status requested at the given time, during the named
// step.
func (e *exposure) observe(step string, at time.Time, well bool, probes []*probing) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if well {
		if e.episode != nil {
			e.episode.remedy, e.episode = longerScript, nil
		}
		return
	}

	if e.episode == nil {
		e.episode = &faultSpan{step: step, from: at, sure: time.Now(), remedy: longerHold, observed: true}
	}
	e.episode.to = at
	for _, p := range probes {
		if p.passedWithin(e.episode.sure, at) && !slices.Contains(e.episode.survived, p) {
			e.episode.survived = append(e.episode.survived, p)
		}
	}
	if e.seen == nil || at.Sub(e.episode.from) > e.seen.to.Sub(e.seen.from) {
		e.seen = e.episode
	}
}

// watchHealth observes the cluster until ctx ends, if the steps have probes and commands of unknown effect.
func (r *Run) watchHealth(ctx context.Context, steps []Step) {
	if r.beside == nil || len(r.beside.probes) == 0 || r.Effects == nil {
		return
	}

	unknown := slices.IndexFunc(steps, func(s Step) bool {
		return s.kind() == KindFault && slices.ContainsFunc(r.Effects(s.Command, r.members), func(e harm.Effect) bool { return e.Unknown })
	})
	for unknown >= 0 && client.Sleep(ctx, pollInterval) == nil {
		at := time.Now()
		s, err := r.Status(ctx)
		if ctx.Err() != nil {
			return
		}

		well, _ := healthy(s)
		r.exposure.observe(steps[unknown].Name, at, err == nil && well, r.beside.probes)
	}
}

// tenths formats d, rounded to a tenth of a second.
func tenths(d time.Duration) string { return durationText(d.Round(100 * time.Millisecond)) }

// effectsOf returns the effects of s's command, or nil if they do not matter to any probe.
func (r *Run) effectsOf(s Step) []harm.Effect {
	stepsRun := r.began && r.faultsEnded.IsZero()
	switch {
	case r.beside == nil || s.kind() == "" || !stepsRun:
		return nil
	case r.Effects != nil:
		return r.Effects(s.Command, r.members)
	}
	return []harm.Effect{{Unknown: s.kind() == KindFault}}
}
