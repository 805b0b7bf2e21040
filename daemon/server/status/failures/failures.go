// Package failures records what a member's clients suffered during an incident: how many of their writes failed and,
// on the leader, for how long most writes timed out.
//
// Package member/outage only measures whether the cluster commits. A cluster with slow disks can keep committing
// entries whose requests have all timed out.
package failures

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// leastWait is how long a failed write must have waited to count as timed out. It excludes writes that were rejected
// at once, and clients whose own timeouts are very short.
const leastWait = 500 * time.Millisecond

// Write is the outcome of one write request.
type Write struct {
	Failed    bool     // through no fault of the client
	Code      api.Code // of the error, if it failed
	Took      time.Duration
	Forwarded bool // another member received it from the client
}

// Counter counts writes, and journals the periods in which they fail. It is safe for concurrent use.
type Counter struct {
	journal *journal.Journal
	now     func() time.Time

	// Writes that do not fail are only counted, so that they take no lock.
	direct, forwarded atomic.Uint64

	mu       sync.Mutex
	period   period
	timeouts timeouts
}

// NewCounter returns a Counter that adds its events to j. now returns the wall time.
func NewCounter(j *journal.Journal, now func() time.Time) *Counter {
	return &Counter{journal: j, now: now}
}

// Add counts a write that has just ended.
func (c *Counter) Add(w Write) {
	switch {
	case w.Failed:
		c.fail(w)
	case w.Forwarded:
		c.forwarded.Add(1)
	default:
		c.direct.Add(1)
	}
}

func (c *Counter) fail(w Write) {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.now()
	direct := c.direct.Load()
	if !w.Forwarded {
		c.period.fail(now, w, direct)
	}
	if w.Took >= leastWait {
		c.timeouts.fail(now, w, direct+c.forwarded.Load())
	}
}

// Tick journals the periods that have ended or lasted long. It must be called about once a second. leads is whether
// this member is the leader.
func (c *Counter) Tick(leads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.now()
	c.record(c.timeouts.tick(now, leads))
	c.record(c.period.tick(now, c.direct.Load()))
}

// Flush journals the current periods without waiting for their ends. A member calls it as it shuts down.
func (c *Counter) Flush() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.record(c.timeouts.end())
	c.record(c.period.end(c.now()))
}

// Ongoing returns the current outage if most of the writes that reach this leader are timing out, and otherwise nil.
func (c *Counter) Ongoing() *api.Outage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timeouts.confirmed
}

func (c *Counter) record(f journal.Fact) {
	if f != nil {
		c.journal.Add(f)
	}
}
