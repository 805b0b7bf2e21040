package progress

import (
	"slices"
	"time"
)

// A member or link that fails relapseCount times within relapseWindow is flapping. It is not trusted again
// until it has been stable for recoverAfter.
const (
	relapseCount  = 4
	relapseWindow = 5 * time.Minute
	recoverAfter  = time.Minute

	// failAfter is how long a gap in messages or a stall must last to count as a failure. It is twice the
	// ping interval.
	failAfter = 2 * time.Second
	// mostRelapses is the maximum number of failures kept.
	mostRelapses = 256
)

// relapses lists a member's or link's recent failures, oldest first. A failure is recorded when it ends,
// regardless of its cause.
type relapses []relapse

type relapse struct {
	at    time.Time
	crash bool // whether it ended with a process restart
}

// add records a failure that is over now.
func (r *relapses) add(crash bool) {
	recent := slices.DeleteFunc(*r, func(x relapse) bool { return time.Since(x.at) > relapseWindow })
	*r = append(recent[max(len(recent)-mostRelapses+1, 0):], relapse{time.Now(), crash})
}

// recentRestarts estimates how many of a peer's restarts during gap were within relapseWindow. Their times are unknown, so
// it assumes that they were evenly spaced. The result is between 1 and mostRelapses.
func recentRestarts(restarts uint64, gap time.Duration) int {
	recent := float64(restarts)
	if gap > relapseWindow {
		recent = recent * relapseWindow.Seconds() / gap.Seconds()
	}
	return int(min(max(recent, 1), mostRelapses))
}

// recent returns the number of failures, or 0 if there has been none for recoverAfter.
func (r relapses) recent() int {
	if len(r) == 0 || time.Since(r[len(r)-1].at) >= recoverAfter {
		return 0
	}
	return len(r)
}

// count returns the number of failures if it reaches the flapping threshold, and otherwise 0.
func (r relapses) count() int {
	if r.recent() < relapseCount {
		return 0
	}
	return len(r)
}

// crashes is like count, but only considers crashes, which show which end of a link is at fault.
func (r relapses) crashes() int {
	return slices.DeleteFunc(slices.Clone(r), func(x relapse) bool { return !x.crash }).count()
}
