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

// A probe proves nothing about a fault that ends before the probe could have failed. This file records how long the faults of a
// drill last, and what each probe does meanwhile. prolong.go makes them long enough, and doubts.go judges those that remain too short.

// withDefaults returns the probe with its Every and Timeout as they apply.
func (p Probe) withDefaults() Probe {
	p.Every = cmp.Or(p.Every, time.Second)
	p.Timeout = cmp.Or(p.Timeout, max(p.MayFailFor, 2*time.Second))
	return p
}

// leastFault is how long a fault must last so that the probe can fail at all: until its next attempt, and then for its tolerance.
func (p Probe) leastFault() time.Duration { return p.withDefaults().Every + p.MayFailFor }

// sureFault is how long a fault must last so that the probe surely fails if the application is down all that time. The last attempt
// may wait for the end of the fault, and then pass.
func (p Probe) sureFault() time.Duration { return p.leastFault() + p.withDefaults().Timeout }

// FaultForProbes returns how long a fault must last so that each probe fails if the application does not survive it; 0 without probes.
func (b Runbook) FaultForProbes() (d time.Duration) {
	for _, p := range b.Probes {
		d = max(d, p.sureFault())
	}
	return d
}

// Hold returns the Args.Hold with which the drill runs if the operator has asked for this one. Unless that is given, a built-in drill
// holds its fault for FaultForProbes. Other faults are prolonged only if they turn out to be too short.
func (b Runbook) Hold(asked time.Duration) time.Duration {
	if builtIn := b.Runs != ""; asked == 0 && builtIn && b.Fault > 0 {
		return b.FaultForProbes()
	}
	return asked
}

// exposure has the times in which the faults of a drill may have been in effect. It is safe for concurrent use.
type exposure struct {
	cluster api.Status // before the first step

	mu     sync.Mutex
	faults []*faultSpan

	// What a command of unknown effect does can only be seen in the status: episode is the present time in which the cluster is not
	// well, and seen is the longest one. Both may be nil.
	episode, seen *faultSpan

	// added is the time by which the last command has lengthened a fault that ends at addedUntil.
	added      time.Duration
	addedUntil time.Time
}

type faultSpan struct {
	step     string
	fault    harm.Fault
	from, to time.Time // to is zero if the fault lasts until the drill ends it
	cure     string
	remedy   string // says how to make it longer, with %s for the time

	// unknown is set for a command of unknown effect. Without an undo it is also guessed, and only counts if the drill has no other fault.
	unknown, guessed bool
	// observed is set for an episode, which any command of unknown effect may end.
	observed bool
	// lastSeen is when a status has last shown an episode that goes on.
	lastSeen time.Time
	// fatal is set if the cluster has lacked its majority or a shard during the fault, which no application can make up for.
	fatal bool
	// recovered is set once the cluster has been healthy again. That is the only sign of the end of a fault such as a lost disk.
	recovered bool
	// natural is set for a fault that the operator cannot make longer, such as a reseed.
	natural bool

	// From sure on, the fault is in effect until its end, or until a command begins that cures it. Zero: that is not known, or over.
	sure time.Time
	// survived has the probes of which an attempt has begun and passed in that time.
	survived []*probing
}

const (
	longerHold    = "make a fault last for %[1]s, for example with --hold %[1]s"
	longerFor     = "give that step --for %[1]s, and a hold of %[1]s"
	laterCure     = "hold it for %s before the command that ends it"
	longerScript  = "make the command itself sustain its fault for %s"
	longerRestart = `keep the member down, as "faults restart --for %s" does`
)

// curing notes that a command with these effects begins.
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

// add takes the effects of the command of a step, which has run from began to ended. The drill has lengthened its fault by added.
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

// activeLocked returns the faults that harm the cluster at a time.
func (e *exposure) activeLocked(at time.Time) (active []*faultSpan) {
	for _, f := range e.faults {
		if f.lastsBeyond(at) && !f.recovered {
			active = append(active, f)
		}
	}
	return active
}

// costly reports whether these faults together cost the majority or a shard, or make the majority depend on a slow member.
func (e *exposure) costly(spans []*faultSpan) bool {
	var faults []harm.Fault
	for _, f := range spans {
		faults = append(faults, f.fault)
	}
	return len(faults) > 0 && slices.ContainsFunc(harm.Checks(e.cluster, faults...), func(c api.Check) bool { return c.Warning })
}

// costlyWith is costly for the faults that are active now, and some more.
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

// judgedLocked returns the faults by which the probes are judged.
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

// observe takes a status that was asked for at a time, during the step of that name.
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

// tenths prints a duration in tenths of a second.
func tenths(d time.Duration) string { return durationText(d.Round(100 * time.Millisecond)) }

// effectsOf returns what the command of a step does, if that matters to a probe.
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
