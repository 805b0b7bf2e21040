package runbooks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// A probe proves nothing about a fault that ends before the probe could have failed. So the built-in drills hold their faults for long
// enough, and any drill whose faults were too short is inconclusive.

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
// holds its fault for FaultForProbes. A file says itself how long its faults last.
func (b Runbook) Hold(asked time.Duration) time.Duration {
	if builtIn := b.Runs != ""; asked == 0 && builtIn && b.Fault > 0 {
		return b.FaultForProbes()
	}
	return asked
}

// exposure has the times in which the faults of a drill may have been in effect. It is safe for concurrent use.
type exposure struct {
	mu     sync.Mutex
	faults []*faultSpan

	// What a command of unknown effect does can only be seen in the status: episode is the present time in which the cluster is not
	// well, and seen is the longest one. Both may be nil.
	episode, seen *faultSpan
}

type faultSpan struct {
	step     string
	from, to time.Time // to is zero if the fault lasts until the drill ends it
	cure     string
	remedy   string // says how to make it longer, with %s for the time

	// guessed is set for a command of unknown effect. It only counts if the drill has no other fault.
	guessed bool
	// natural is set for a fault that the operator cannot make longer, such as a reseed.
	natural bool

	// From sure on, the fault is in effect until its end, or until a command begins that cures it. Zero: that is not known, or over.
	sure time.Time
	// survived has the probes of which an attempt has begun and passed in that time.
	survived []*probing
}

const (
	longerHold    = "let a fault last for %[1]s, as with --hold %[1]s"
	longerFor     = "give that step --for %[1]s, and a hold of %[1]s"
	laterCure     = "hold it for %s before the command that ends it"
	longerScript  = "let the command itself keep up its fault for %s"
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

// add takes the effects of the command of a step, which has run from began to ended.
func (e *exposure) add(s Step, effects []harm.Effect, began, ended time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, effect := range effects {
		for _, f := range e.faults {
			if f.curedBy(effect) && (f.to.IsZero() || f.to.After(ended)) {
				f.to, f.remedy, f.sure = ended, laterCure, time.Time{}
			}
		}

		span := &faultSpan{step: s.Name, from: began, sure: ended, cure: effect.Cure, remedy: longerHold, guessed: effect.Unknown && s.Undo == ""}
		switch harms := len(effect.Fault.Members) > 0 || len(effect.Fault.Sides) > 0; {
		case !harms && !effect.Unknown:
			continue
		case effect.Brief:
			span.to, span.natural, span.remedy = ended, !effect.Stops, longerRestart
		case effect.For > 0:
			span.to, span.remedy = began.Add(effect.For), longerFor
		}
		e.faults = append(e.faults, span)
	}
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
		e.episode = &faultSpan{step: step, from: at, sure: time.Now(), remedy: longerHold}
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

// unproven says why a probe that has passed proves nothing, and how to change that; both are empty if it does. The drill has ended its
// faults at end. The time in which the machine has stalled does not count, because no probe ran then.
//
// The longest fault must outlast the probe's interval and its tolerance. That does not show that the application survives the other
// faults, nor that it did not just wait for the end. So each fault must also last for sureFault, or see an attempt pass.
func (e *exposure) unproven(p *probing, end time.Time, stalled func(from, to time.Time) time.Duration) (why, remedy string) {
	e.mu.Lock()
	defer e.mu.Unlock()

	faults := slices.DeleteFunc(slices.Clone(e.faults), func(f *faultSpan) bool { return f.guessed })
	switch {
	case len(e.faults) == 0:
		return "", ""
	case len(faults) == 0 && e.seen != nil:
		if e.seen == e.episode { // It has lasted to the end.
			e.seen.to = end
		}
		faults = []*faultSpan{e.seen}
	case len(faults) == 0:
		faults = e.faults[:1] // The first one is the longest.
	}

	endOf := func(f *faultSpan) time.Time {
		if f.to.IsZero() || f.to.After(end) {
			return end
		}
		return f.to
	}
	lasted := func(f *faultSpan) time.Duration { return endOf(f).Sub(f.from) - stalled(f.from, endOf(f)) }

	short := slices.MaxFunc(faults, func(a, b *faultSpan) int { return cmp.Compare(lasted(a), lasted(b)) })
	why = "the probe can only fail after " + durationText(p.leastFault())
	if lasted(short) > p.leastFault() {
		i := slices.IndexFunc(faults, func(f *faultSpan) bool {
			return !f.natural && lasted(f) < p.sureFault() && !slices.Contains(f.survived, p)
		})
		if i < 0 {
			return "", ""
		}
		short, why = faults[i], "no attempt of the probe passed in that time"
	}

	why = fmt.Sprintf("the fault of %q lasted %s, and %s", short.step, tenths(lasted(short)), why)
	switch still := stalled(short.from, endOf(short)); {
	case still >= 2*leastStall:
		return why, "this machine stalled for another " + tenths(still) + ", so repeat the drill"
	case endOf(short).Equal(end) && (short.to.IsZero() || short.to.Sub(short.from) >= p.sureFault()):
		return why, fmt.Sprintf(longerHold, durationText(p.sureFault()))
	}
	return why, fmt.Sprintf(short.remedy, durationText(p.sureFault()))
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

// tooShort says why the faults of the drill could not have made a probe fail; empty: they could.
func (r *Run) tooShort(p *probing) string {
	why, remedy := r.exposure.unproven(p, r.faultsEnded, r.stalls.within)
	if why == "" || r.Book.Fault == 0 {
		return why
	}
	return why + "; " + remedy
}
