// Package scan schedules the log scans of change feed readers.
//
// Machine is a pure state machine with no clock, locks or goroutines, and Scheduler drives it. A worker is a
// concurrency slot rather than a goroutine: each scan runs on its reader's goroutine, and finishes before
// anything is sent to the client.
package scan

import (
	"slices"
	"time"
)

// State is a Dispatcher's scheduling state. The transitions are:
//
//	                | a notification    | a worker starts | the scan ends
//	idle            | → queued          |                 |
//	queued          | coalesced         | → running       |
//	running         | → running-pending |                 | → idle, or → queued if it was interrupted
//	running-pending | coalesced         |                 | → queued, once
//
// A failed scan always returns to idle.
type State uint8

// The states of a Dispatcher.
const (
	Idle State = iota
	Queued
	Running
	RunningPending
)

func (s State) String() string { return [...]string{"idle", "queued", "running", "running-pending"}[s] }

// Class is a scan's priority class. Lower values have higher priority.
type Class uint8

// The scan classes. The first two are for readers at the end of the log.
const (
	LowLatency Class = iota
	Throughput
	CatchUp
	classes
)

// Reason explains why a scan was deferred.
type Reason string

// Reasons for deferring a scan.
const (
	Busy    Reason = "busy"    // no worker is free
	Writes  Reason = "writes"  // catch-up scans are yielding to writes
	Backoff Reason = "backoff" // a scan of the same feed and class has failed
)

const (
	// maxOvertaken is how many consecutive scans may overtake a waiting class before it gets priority. It
	// prevents starvation.
	maxOvertaken = 3
	// The backoff after a failed scan doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 50 * time.Millisecond, 2 * time.Second
	// writesLast is how long writes are considered active after the log last grew. It is short, so that an
	// occasional write, such as a checkpoint, barely slows down catch-up scans.
	writesLast = 50 * time.Millisecond
	// maxRest caps the pause after a scan, which may have been slow for reasons other than its own work.
	maxRest = 500 * time.Millisecond
	// sendPerByte is the estimated cost of sending one byte. We cannot time the send itself, because that
	// would include waiting for slow clients.
	sendPerByte = 4 * time.Nanosecond
)

// Limits caps the resources that a member spends on scans.
type Limits struct {
	// Workers is the number of concurrent scans, at least 1. If all of them are catch-up scans, one extra
	// scan may run at the end of the log.
	Workers int
	// CatchUpPercent is the percentage of worker time, from 1 to 100, that catch-up scans may use while
	// writes are active.
	CatchUpPercent int
}

// Dispatcher is the scheduling state of one reader. The zero value is idle.
type Dispatcher struct {
	state   State
	kind    kind
	ticket  uint64 // queue position; preserved across Leave and Attend
	counted bool   // this scan was reported as deferred
	started time.Time
	granted chan struct{} // used by Scheduler
}

// kind is the key under which scans share a backoff. An error ends a stream, so the backoff has to outlive
// the reader.
type kind struct {
	feed  string
	class Class
}

type backoff struct {
	delay time.Duration
	until time.Time
}

// Result is a scan's outcome.
type Result struct {
	Interrupted bool // the scan used up its quota with more left to read
	Failed      bool
	Bytes       int    // bytes that the reader will send
	Applied     uint64 // highest applied index that the scan saw
}

// Machine is the state machine that schedules all of a member's scans.
type Machine struct {
	Limits

	waiting   []*Dispatcher // queued and ready to scan; at most one per request
	running   []*Dispatcher
	tickets   uint64
	overtaken [classes]int
	backoffs  map[kind]backoff

	frontier    uint64    // highest applied index seen by any scan
	writesUntil time.Time // writes are considered active until this time
	restUntil   time.Time // catch-up scans are paused until this time
}

// Notify records that d has something to read.
func (m *Machine) Notify(d *Dispatcher) {
	switch d.state {
	case Idle:
		m.enqueue(d)
	case Running:
		d.state = RunningPending
	case Queued, RunningPending: // coalesced
	}
}

func (m *Machine) enqueue(d *Dispatcher) {
	m.tickets++
	d.state, d.ticket, d.counted = Queued, m.tickets, false
}

// Attend marks the queued dispatcher d as ready to scan. Only then can it get a worker, so a reader that is
// still sending to a slow client does not hold one.
func (m *Machine) Attend(d *Dispatcher, feed string, class Class) {
	if d.state == Queued && !slices.Contains(m.waiting, d) {
		d.kind = kind{feed, class}
		m.waiting = append(m.waiting, d)
	}
}

// Leave undoes Attend. d stays queued, and regains its place in the queue when it attends again.
func (m *Machine) Leave(d *Dispatcher) { m.waiting = without(m.waiting, d) }

func without(all []*Dispatcher, d *Dispatcher) []*Dispatcher {
	return slices.DeleteFunc(all, func(x *Dispatcher) bool { return x == d })
}

// Start assigns a worker to the next dispatcher and returns it. If none can start, it returns nil and the
// time at which to try again, or the zero time to wait for the next event.
func (m *Machine) Start(now time.Time) (next *Dispatcher, again time.Time) {
	var first [classes]*Dispatcher
	for _, d := range m.waiting {
		why, until := m.obstacle(d, now)
		if c := d.kind.class; why == "" && (first[c] == nil || d.ticket < first[c].ticket) {
			first[c] = d
		}
		if !until.IsZero() && (again.IsZero() || until.Before(again)) {
			again = until
		}
	}
	for c, d := range first {
		if d != nil && (next == nil || m.overtaken[c] >= maxOvertaken && m.overtaken[c] > m.overtaken[next.kind.class]) {
			next = d
		}
	}
	if next == nil {
		return nil, again
	}
	for c, d := range first {
		if d != nil {
			m.overtaken[c]++
		}
	}
	m.overtaken[next.kind.class] = 0
	m.Leave(next)
	m.running = append(m.running, next)
	next.state, next.started = Running, now
	return next, time.Time{}
}

// obstacle returns the reason why d cannot start, if any, and when that reason expires if it is time-based.
func (m *Machine) obstacle(d *Dispatcher, now time.Time) (Reason, time.Time) {
	if until := m.backoffs[d.kind].until; now.Before(until) {
		return Backoff, until
	}
	behind := d.kind.class == CatchUp
	if behind && now.Before(m.restUntil) {
		return Writes, m.restUntil
	}
	if len(m.running) >= m.Workers && (behind || slices.ContainsFunc(m.running, func(x *Dispatcher) bool { return x.kind.class != CatchUp })) {
		return Busy, time.Time{}
	}
	return "", time.Time{}
}

// Deferred returns why the attending dispatcher d was not started. It reports this once per scan, and returns
// "" otherwise.
func (m *Machine) Deferred(d *Dispatcher, now time.Time) Reason {
	if d.state != Queued || d.counted {
		return ""
	}
	d.counted = true
	why, _ := m.obstacle(d, now)
	return why
}

// Finish records the result of d's running scan and frees its worker.
func (m *Machine) Finish(d *Dispatcher, r Result, now time.Time) {
	m.running = without(m.running, d)
	m.advance(r.Applied, now)
	if d.kind.class == CatchUp && now.Before(m.writesUntil) {
		cost := now.Sub(d.started) + time.Duration(r.Bytes)*sendPerByte
		rest := cost * time.Duration(100-m.CatchUpPercent) / time.Duration(m.CatchUpPercent*m.Workers)
		m.restUntil = now.Add(min(max(m.restUntil.Sub(now), 0)+rest, maxRest))
	}
	if r.Failed {
		if m.backoffs == nil {
			m.backoffs = map[kind]backoff{}
		}
		delay := min(max(2*m.backoffs[d.kind].delay, minBackoff), maxBackoff)
		m.backoffs[d.kind] = backoff{delay, now.Add(delay)}
		d.state = Idle
		return
	}
	delete(m.backoffs, d.kind)
	if r.Interrupted || d.state == RunningPending {
		m.enqueue(d)
	} else {
		d.state = Idle
	}
}

// advance raises the frontier to applied. Running low-latency scans may have missed the new entries, so they
// are notified. Other readers will notice when they next wait on the log.
func (m *Machine) advance(applied uint64, now time.Time) {
	if applied <= m.frontier {
		return
	}
	if m.frontier > 0 {
		m.writesUntil = now.Add(writesLast)
	}
	m.frontier = applied
	for _, d := range m.running {
		if d.kind.class == LowLatency {
			m.Notify(d)
		}
	}
}
