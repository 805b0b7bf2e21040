package progress

import (
	"slices"
	"time"
)

// What has failed relapseCount times within relapseWindow is not trusted until it has worked for recoverAfter.
const (
	relapseCount  = 4
	relapseWindow = 5 * time.Minute
	recoverAfter  = time.Minute

	// failAfter is how long messages must stay away, or work must wait, to count as a failure. It is twice the time between two pings.
	failAfter = 2 * time.Second
	// mostRelapses bounds the failures that are remembered.
	mostRelapses = 256
)

// relapses are the recent failures of a member or a link, the oldest first. A failure counts when it is over, whatever its cause was.
type relapses []relapse

type relapse struct {
	at    time.Time
	crash bool // a new process has ended it
}

// add records a failure that is over now.
func (r *relapses) add(crash bool) {
	recent := slices.DeleteFunc(*r, func(x relapse) bool { return time.Since(x.at) > relapseWindow })
	*r = append(recent[max(len(recent)-mostRelapses+1, 0):], relapse{time.Now(), crash})
}

// recent returns the number of the failures; 0 once it has worked for recoverAfter.
func (r relapses) recent() int {
	if len(r) == 0 || time.Since(r[len(r)-1].at) >= recoverAfter {
		return 0
	}
	return len(r)
}

// count returns the number of the failures if they are too many to trust, and otherwise 0.
func (r relapses) count() int {
	if r.recent() < relapseCount {
		return 0
	}
	return len(r)
}

// crashes is count for the crashes alone. They show which end of a link is at fault.
func (r relapses) crashes() int {
	return slices.DeleteFunc(slices.Clone(r), func(x relapse) bool { return !x.crash }).count()
}
