package runbooks

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// closingWithin is how long a drill waits for the cluster to recover if its verdict does not depend on that.
const closingWithin = 10 * time.Second

// localRecoveryWithin allows for a crash loop, after which a member counts only when it has run for a minute.
const localRecoveryWithin = 2 * time.Minute

// settle finishes a drill by checking that no fault remains, that the cluster is healthy again, and that no
// acknowledged write is lost. Cancelling interruptible only shortens the waits for limits, probes and the original leader.
func (r *Run) settle(interruptible context.Context) {
	ctx := context.WithoutCancel(interruptible)
	r.recoverCluster(ctx)
	r.reserved.releaseAll()
	if r.report.Verdict == Pass && r.breach == nil && r.Calm > 0 {
		r.end(r.try(ctx, r.calm(stepCalmAgain)))
	}
	r.endLimits(interruptible)
	r.endBeside(interruptible)
	r.endHistory(ctx)

	// The transfer briefly pauses writes, so it comes after the limits and probes have been judged.
	r.endLeaderBack(interruptible)
	r.end(r.compare(ctx))

	start := time.Now()
	within := r.clientsLimit()
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	count, err := r.clients.Audit(ctx)
	result := Result{Name: StepAudit, Verdict: count.verdict(), Detail: count.String(), TookMS: time.Since(start).Milliseconds(), LimitMS: within.Milliseconds()}
	if err != nil {
		result.Verdict, result.Detail = Inconclusive, err.Error()
	}
	result.StartedAt, result.EndedAt = start.UTC(), time.Now().UTC()
	r.report.Writes = &count
	r.end(result)
}

// recoverCluster ends the faults, and waits for a healthy cluster if the steps have led to a verdict.
func (r *Run) recoverCluster(ctx context.Context) {
	decisive := r.report.Verdict == Pass || r.report.Verdict == Fail || r.breach != nil
	again := healthyWithin(StepHealthyAgain, steadyWithin)
	if r.Repair != nil {
		again.Within = localRecoveryWithin
	}
	if r.Book.Fault > 0 {
		healed := r.confirmHealed(ctx, r.heal(ctx), decisive)
		r.unrecovered = healed.Verdict != Pass
		r.end(healed)
	}

	switch {
	case !decisive:
	case r.unrecovered:
		r.end(again.skipped())
	default:
		result := r.try(ctx, again)
		r.unrecovered = result.Verdict != Pass
		r.end(result)
	}
}

// heal ends all of the drill's faults.
func (r *Run) heal(ctx context.Context) Result {
	step := Step{Name: StepHeal, Command: "tidalctl heal --all", Within: cleanWithin}
	if r.Repair != nil { // No fault outlasts a cluster that ends with the drill.
		step.Within, step.Do = steadyWithin, func(ctx context.Context) error {
			if err := r.Repair(ctx); err != nil {
				return &CommandError{Exit: exitcode.DrillFailed, Why: err.Error()}
			}
			for { // A member that has just started may not respond yet.
				err := r.Command(ctx, step.Command)
				if err == nil || client.Sleep(ctx, pollInterval) != nil {
					return err
				}
			}
		}
		return r.try(ctx, step)
	}
	r.until = time.Now().Add(r.Book.Fault + r.Args.Hold)
	healed := r.try(ctx, step)
	if healed.Verdict != Pass {
		healed.Verdict, r.report.FaultsUntil = FaultsRemain, new(r.until.UTC())
	}
	return healed
}

// confirmHealed downgrades healed, the result of heal, if there are faults that heal cannot remove, such as a
// member that a script has stopped. If decisive is true, such a fault fails the drill.
func (r *Run) confirmHealed(ctx context.Context, healed Result, decisive bool) Result {
	if healed.Verdict != Pass {
		return healed
	}
	if len(r.notUndone) > 0 {
		healed.Verdict = FaultsRemain
		healed.Detail = "this step was not undone: " + r.notUndone[0].Step
		return healed
	}

	within := closingWithin
	if decisive {
		within = steadyWithin
	}
	faults, known := r.awaitNone(ctx, Step{Name: StepHeal, Within: within}, r.remainingFaults)
	healed.Detail = strings.Join(faults, "; ")
	healed.LimitMS = max(healed.LimitMS, within.Milliseconds())
	healed.finish()

	switch {
	case len(faults) == 0:
	case decisive && known:
		healed.Verdict = Fail
	default:
		healed.Verdict = Inconclusive
	}
	r.excuseStep(&healed)
	return healed
}

// remainingFaults describes the drill's own faults in now.
func (r *Run) remainingFaults(now api.Status) []string {
	r.verifier.noteForeign(now)

	now.Regions = slices.Clone(now.Regions)
	for i := range now.Regions {
		m := &now.Regions[i]
		m.Faults = slices.DeleteFunc(slices.Clone(m.Faults), func(f api.Fault) bool { return !r.Owner.Owns(f.ID) })
	}
	return r.baseline.faults(now)
}

// compare reports how the cluster differs from its baseline. That never changes the verdict of the drill: earlier steps have judged
// the health, and a drill may add or remove members on purpose.
func (r *Run) compare(ctx context.Context) Result {
	step := Step{Name: StepAsFound, Within: closingWithin}
	result := Result{Name: step.Name, Verdict: Pass, LimitMS: step.Within.Milliseconds(), StartedAt: time.Now().UTC()}

	unsettled, known := r.awaitNone(ctx, step, func(now api.Status) []string {
		r.report.Changes = r.baseline.Changes(now)
		if ok, _ := healthy(now); ok || r.unrecovered {
			return nil
		}
		return r.report.Changes
	})
	if !known {
		r.report.Changes = unsettled
	}

	if len(r.report.Changes) > 0 {
		result.Verdict = r.report.Verdict
		result.Warning = result.Verdict == Pass
		result.Detail = "it is not: " + strings.Join(r.report.Changes, "; ")
	}
	result.finish()
	return result
}

// awaitNone polls the status until find returns nothing or s times out, and returns the last findings. If no
// status could be read, known is false and the only finding explains that.
func (r *Run) awaitNone(ctx context.Context, s Step, find func(api.Status) []string) (found []string, known bool) {
	ctx, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()

	none := Condition{text: s.Name, holds: func(now api.Status) (bool, string) {
		found = find(now)
		known = true
		return len(found) == 0, strings.Join(found, "; ")
	}}
	_, _, _ = Await(ctx, r.Status, []Condition{none}, func(seen string) { r.See(s, seen) }) // The outcome is in found and known.
	if !known {
		return []string{"tidalctl cannot read the cluster status"}, false
	}
	return found, true
}
