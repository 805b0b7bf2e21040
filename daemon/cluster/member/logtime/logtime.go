// Package logtime runs the time of the log, from which the leader stamps entries.
//
// Idempotency keys expire after 12 to 24 hours of log time, and a signal without a time of its own has that
// of its entry. A stamp can't be taken back. So one wrong wall clock must not move the time of the log:
//
//   - It runs with the monotonic clock, which never jumps.
//   - It follows the middle clock of the voters, and only while a majority of them agrees with it (Middle).
//   - It follows slowly, at 500 ppm (Slew): at most 22 s in 12 hours.
//   - It is set to the middle clock at once in two cases: when the voters agree for the first time since the process
//     started, because the monotonic clock does not show how long the process was down; and when the two have been
//     apart for 15 minutes (Patience), as after a laptop slept.
//   - Until the voters agree, a leader continues from the last stamp in the log, or from the time that a majority
//     of the clocks has reached (Floor). Log time may then be behind, which expires no key, and which ends when they agree.
//   - While it is not known to be right, stamps say so (Doubt), and a restore refuses the moments around them.
//
// So a key lives for 12 hours less 22 s, whichever clock is wrong, at a start, an election or while leading,
// as long as a majority of the clocks is right. Two voters that disagree set nothing. A voter that is alone
// has no other clock: it ignores what its own one does for less than 15 minutes, and trusts it at the start.
//
// The package is pure: it reads no clock. Callers: member, which measures the clocks of its peers.
package logtime

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// Slew is how much longer a correction of log time takes than the time that it corrects.
	Slew = 2000
	// Patience is how long log time and the middle clock have to be apart before log time is set.
	Patience = 15 * time.Minute

	askEvery = 100 * time.Millisecond
)

// Clock is the time of the log on one member. The zero Clock is ready; it is not safe for concurrent use.
type Clock struct {
	now    time.Time     // log time when the monotonic clock showed read; zero: not known yet
	read   time.Duration // never falls
	agreed bool          // the middle clock was known since the process started
	off    time.Duration // how far the middle clock was ahead of now when it was last known
	apart  time.Duration // since when the two are apart, by the monotonic clock; 0: they are not
}

// Now returns the time of the log when the monotonic clock of the process shows elapsed. last is the newest
// stamp that the caller knows, or 0. middle returns the middle clock; it is asked now and then. ok is false
// where nothing is known yet: no clock agreed, and last is 0.
//
// It is not above every stamp in the log: ident.Clock sees to that.
func (c *Clock) Now(elapsed time.Duration, last ident.Stamp, middle func() (now time.Time, ok bool)) (now time.Time, ok bool) {
	passed := elapsed - c.read
	if c.agreed && passed < askEvery {
		return c.now.Add(passed), true
	}
	target, ok := middle()
	switch {
	case c.agreed:
		c.now = c.now.Add(passed)
		c.follow(elapsed, passed/Slew, target, ok)
	case ok:
		c.now, c.agreed = target, true
	case last != 0 || !c.now.IsZero():
		if c.now = c.now.Add(passed); c.now.UnixMilli() < last.Millis() {
			c.now = time.UnixMilli(last.Millis())
		}
	default:
		return time.Time{}, false
	}
	c.read = elapsed
	return c.now, true
}

// follow corrects now by at most most, or sets it once it was apart from target for long enough.
func (c *Clock) follow(elapsed, most time.Duration, target time.Time, ok bool) {
	off := target.Sub(c.now)
	switch {
	case !ok:
		c.apart = 0
	case off.Abs() <= most, c.apart != 0 && elapsed-c.apart >= Patience:
		c.now, c.apart = target, 0
	default:
		c.now = c.now.Add(min(max(off, -most), most))
		if c.apart == 0 {
			c.apart = elapsed
		}
	}
	if ok {
		c.off = target.Sub(c.now)
	}
}

// Raise moves the time up to floor, which must not be ahead of the true time, while the voters have not agreed. now is what
// Now has just returned, and the result replaces it.
func (c *Clock) Raise(floor, now time.Time) time.Time {
	if c.agreed || !floor.After(now) {
		return now
	}
	c.now = floor
	return floor
}

// Ahead returns how far the time of the log is known to be ahead of the middle clock; 0: it is not.
func (c *Clock) Ahead() time.Duration { return max(-c.off, 0) }

// Doubt returns how the true time may differ, by more than drift, from the stamp that follows last at the time that Now has returned.
// Before the voters have agreed, only witness can confirm it: the clock of this member if no other one contradicts it, or else zero.
func (c *Clock) Doubt(last ident.Stamp, witness time.Time, drift time.Duration) ident.Doubt {
	switch {
	case c.now.IsZero():
		return ident.Exact
	case c.off < -drift || time.UnixMilli(last.Millis()).Sub(c.now) > drift+askEvery:
		return ident.MayDiffer
	case c.off > drift || !c.agreed && witness.Sub(c.now).Abs() > drift:
		return ident.MayBeLater
	}
	return ident.Exact
}

// Reading is what a clock shows now, give or take Error.
type Reading struct {
	Time  time.Time
	Error time.Duration
}

// Off returns how far r is ahead of o, give or take error.
func (r Reading) Off(o Reading) (off, error time.Duration) {
	return r.Time.Sub(o.Time), r.Error + o.Error
}

// Nearest returns the time that r permits which is nearest to own. A slow round trip says little about the clock of a peer, and must
// not move the time of the log away from a clock that is right.
func (r Reading) Nearest(own time.Time) time.Time {
	return r.Time.Add(min(max(own.Sub(r.Time), -r.Error), r.Error))
}

// Floor returns the latest time that the clocks of a majority of so many voters have surely reached; zero: too few are known. Every
// majority has a clock that is right, so the true time is not earlier.
func Floor(known []Reading, voters int) (floor time.Time) {
	for _, r := range known {
		at, reached := r.Time.Add(-r.Error), 0
		for _, o := range known {
			if !o.Time.Add(-o.Error).Before(at) {
				reached++
			}
		}
		if reached > voters/2 && at.After(floor) {
			floor = at
		}
	}
	return floor
}

// Middle returns the middle one of the clocks that are known, of so many voters, if a majority of the voters
// is within drift of it. Where two are in the middle either will do: a majority that agrees has both.
func Middle(known []Reading, voters int, drift time.Duration) (middle Reading, ok bool) {
	if len(known) <= voters/2 {
		return Reading{}, false
	}
	sorted := slices.SortedFunc(slices.Values(known), func(a, b Reading) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Error, b.Error))
	})
	middle = sorted[len(sorted)/2]
	agree := 0
	for _, r := range sorted {
		if off, _ := r.Off(middle); off.Abs() <= drift {
			agree++
		}
	}
	return middle, agree > voters/2
}
