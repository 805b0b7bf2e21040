package runbooks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// stallMeter returns for how much of a period the machine has stalled.
type stallMeter func(from, to time.Time) time.Duration

// endBy returns when the fault has ended, if the drill has ended all faults at end.
func (f *faultSpan) endBy(end time.Time) time.Time {
	if f.lastsBeyond(end) {
		return end
	}
	return f.to
}

// lasted returns for how long the fault was in effect until end. A stall of the machine does not count, because no probe ran then.
func (f *faultSpan) lasted(end time.Time, stalled stallMeter) time.Duration {
	end = f.endBy(end)
	return end.Sub(f.from) - stalled(f.from, end)
}

// doubtAbout says what a probe that has passed does not prove. That makes the drill inconclusive only if the application was down
// during a fault that could not be prolonged: nothing shows that it would have come back before the fault ended.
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

	// A restart or a reseed lasts as long as it does in earnest, so it is no fault of the drill that it is short.
	return remark{text: ", but " + strings.Join(doubts, "; "), inconclusive: down && r.Book.Fault > 0}
}

// unproven says why a probe that has passed proves nothing, and how to change that; both are empty if it does. down is set if the
// application was down during the fault in question. The drill has ended its faults at end.
//
// The longest fault must outlast the probe's interval and its tolerance. That does not show that the application survives the other
// faults, nor that it did not just wait for the end. So each fault must also last for sureFault, or see an attempt pass.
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

// remedyFor says how the fault can be made long enough for a probe, or why it was not.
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

// spared returns the members that no fault has reached. It returns none if the drill has no fault, or one of unknown effect.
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
		return slices.ContainsFunc(e.faults, func(f *faultSpan) bool { return f.reaches(member, len(members)) })
	})
}

// reaches reports whether the fault harms a member of a cluster of this size. A partition spares a side that has most members.
func (f *faultSpan) reaches(member string, size int) bool {
	cutOff := func(side []string) bool { return 2*len(side) <= size && slices.Contains(side, member) }
	return slices.Contains(f.fault.Members, member) || slices.ContainsFunc(f.fault.Sides, cutOff)
}
