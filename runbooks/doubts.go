package runbooks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// stallMeter returns how long this machine was stalled between from and to.
type stallMeter func(from, to time.Time) time.Duration

// endBy returns the fault's end time, given that the drill healed all faults at end.
func (f *faultSpan) endBy(end time.Time) time.Time {
	if f.lastsBeyond(end) {
		return end
	}
	return f.to
}

// lasted returns how long the fault was active before end. It excludes machine stalls, because no probe ran
// during them.
func (f *faultSpan) lasted(end time.Time, stalled stallMeter) time.Duration {
	end = f.endBy(end)
	return end.Sub(f.from) - stalled(f.from, end)
}

// doubtAbout returns any caveats about a probe that passed. They make the drill inconclusive only if the
// application was down during a fault that could not be extended, because then there is no evidence that it
// would have recovered while the fault was active.
func (r *Run) doubtAbout(p *probing) remark {
	var doubts []string
	why, remedy, down := r.exposure.unproven(p, r.faultsEnded, r.stalls.within)
	switch {
	case why == "":
	case r.Book.Fault == 0:
		doubts = append(doubts, why)
	default:
		doubts = append(doubts, why+"; "+remedy)
	}

	if spared := r.exposure.spared(r.members); len(spared) > 0 {
		doubts = append(doubts, "no fault affected "+strings.Join(spared, ", "))
	}
	if len(doubts) == 0 {
		return remark{}
	}

	// A restart or reseed takes as long in a drill as in production, so a short one does not invalidate the
	// drill.
	return remark{text: ", but " + strings.Join(doubts, "; "), inconclusive: down && r.Book.Fault > 0}
}

// unproven explains why p's success is not conclusive, and how to fix that. Both strings are empty if it is
// conclusive. down reports whether the application was down during the fault in question. end is when the
// drill healed its faults.
//
// The longest fault must outlast the probe's interval plus its tolerance. That alone does not show that the
// application survives the other faults, or that it did not simply block until the fault ended. So each fault
// must also either last for sureFault or contain a successful attempt.
func (e *exposure) unproven(p *probing, end time.Time, stalled stallMeter) (why, remedy string, down bool) {
	e.mu.Lock()
	defer e.mu.Unlock()

	short := e.judgedLocked()
	slices.SortStableFunc(short, func(a, b *faultSpan) int { return cmp.Compare(b.lasted(end, stalled), a.lasted(end, stalled)) })
	why = "the probe can only fail after " + durationText(p.leastFault())
	if len(short) > 0 && short[0].lasted(end, stalled) > p.leastFault() {
		why = "no probe attempt passed in that time"
		short = slices.DeleteFunc(short, func(f *faultSpan) bool {
			return f.natural || f.fatal || f.lasted(end, stalled) >= p.sureFault() || slices.Contains(f.survived, p)
		})
	}
	if len(short) == 0 {
		return "", "", false
	}

	i := slices.IndexFunc(short, func(f *faultSpan) bool { return !f.fatal && p.downDuring(f.from, f.endBy(end)) })
	f := short[max(i, 0)]
	why = fmt.Sprintf("the fault of %q lasted %s, and %s", f.step, tenths(f.lasted(end, stalled)), why)
	return why, f.remedyFor(p, end, stalled), i >= 0
}

// remedyFor explains how to make the fault long enough for p, or why it was not extended.
func (f *faultSpan) remedyFor(p *probing, end time.Time, stalled stallMeter) string {
	still := stalled(f.from, f.endBy(end))
	endedByDrill := f.lastsBeyond(end) && (f.to.IsZero() || f.to.Sub(f.from) >= p.sureFault())
	switch {
	case f.fatal:
		return "it was not extended, because the cluster had lost quorum or a shard"
	case still >= 2*leastStall:
		return "this machine stalled for another " + tenths(still) + ", so rerun the drill"
	case endedByDrill:
		return fmt.Sprintf(longerHold, durationText(p.sureFault()))
	}
	return fmt.Sprintf(f.remedy, durationText(p.sureFault()))
}

// spared returns the members that no fault has affected. It returns nil if the drill has no faults, or if any
// fault's effect is unknown.
func (e *exposure) spared(members []string) []string {
	if e.hasUnknown() {
		return nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.faults) == 0 {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(members), func(member string) bool {
		return slices.ContainsFunc(e.faults, func(f *faultSpan) bool { return slices.Contains(f.fault.Victims(len(members)), member) })
	})
}
