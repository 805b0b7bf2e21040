package runbooks

import (
	"cmp"
	"fmt"
	"time"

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

// exposure has the times in which the faults of a drill may have been in effect.
type exposure struct{ faults []faultSpan }

type faultSpan struct {
	from, to time.Time // to is zero if the fault lasts until the drill ends it
	cure     string
	// guessed is set for a command of unknown effect. It only counts if the drill has no other fault.
	guessed bool
}

// add takes the effects of the command of a step, which has run from began to ended.
func (e *exposure) add(s Step, effects []harm.Effect, began, ended time.Time) {
	for _, effect := range effects {
		for i, f := range e.faults {
			if cured := effect.Ends != "" && f.cure == effect.Ends; cured && (f.to.IsZero() || f.to.After(ended)) {
				e.faults[i].to = ended
			}
		}

		span := faultSpan{from: began, cure: effect.Cure, guessed: effect.Unknown && s.Undo == ""}
		switch harms := len(effect.Fault.Members) > 0 || len(effect.Fault.Sides) > 0; {
		case !harms && !effect.Unknown:
			continue
		case effect.Brief:
			span.to = ended
		case effect.For > 0:
			span.to = began.Add(effect.For)
		}
		e.faults = append(e.faults, span)
	}
}

// longest returns the length of the longest fault, if the drill has ended them all at end. The time in which the machine has stalled
// does not count, because no probe ran then. found is false if there was no fault.
func (e *exposure) longest(end time.Time, stalled func(from, to time.Time) time.Duration) (d time.Duration, found bool) {
	var known, guessed time.Duration
	anyKnown := false
	for _, f := range e.faults {
		if f.to.IsZero() || f.to.After(end) {
			f.to = end
		}

		lasted := f.to.Sub(f.from) - stalled(f.from, f.to)
		if f.guessed {
			guessed = max(guessed, lasted)
		} else {
			known, anyKnown = max(known, lasted), true
		}
	}

	if anyKnown {
		return known, true
	}
	return guessed, len(e.faults) > 0
}

// expose records the faults of a step whose command has run from began until now.
func (r *Run) expose(s Step, began time.Time) {
	if stepsRun := r.began && r.faultsEnded.IsZero(); r.beside == nil || s.kind() == "" || !stepsRun {
		return
	}

	effects := []harm.Effect{{Unknown: s.kind() == KindFault}}
	if r.Effects != nil {
		effects = r.Effects(s.Command, r.members)
	}
	r.exposure.add(s, effects, began, time.Now())
}

// tooShort says why the faults of the drill could not have made a probe fail; empty: they could.
func (r *Run) tooShort(p Probe) string {
	lasted, found := r.exposure.longest(r.faultsEnded, r.stalls.within)
	if !found || lasted > p.leastFault() {
		return ""
	}

	why := fmt.Sprintf("the longest fault lasted %s, and the probe can only fail after %s",
		durationText(lasted.Round(100*time.Millisecond)), durationText(p.leastFault()))
	if r.Book.Fault == 0 {
		return why
	}
	return why + "; let a fault last for " + durationText(p.sureFault()) + ", as with --hold " + durationText(p.sureFault())
}
