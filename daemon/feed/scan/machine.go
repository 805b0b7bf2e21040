// Package scan decides when the readers of change feeds may read the log.
//
// Machine makes the decisions and is pure: it has no clock, lock or goroutine. Scheduler drives it. A worker is a permit,
// not a goroutine: a scan runs on the goroutine of its reader, and ends before anything is sent to the client.
package scan

import (
	"slices"
	"time"
)

// State is where a Dispatcher is:
//
//	                | a notification    | a worker starts | the scan ends
//	idle            | → queued          |                 |
//	queued          | coalesced         | → running       |
//	running         | → running-pending |                 | → idle, or → queued if it was interrupted
//	running-pending | coalesced         |                 | → queued, once
//
// A scan that fails always ends in idle.
type State uint8

// The states of a Dispatcher.
const (
	Idle State = iota
	Queued
	Running
	RunningPending
)

func (s State) String() string { return [...]string{"idle", "queued", "running", "running-pending"}[s] }

// Class is the priority of a scan, the highest first.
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

// The reasons for which a scan is deferred.
const (
	Busy    Reason = "busy"    // no worker is free
	Writes  Reason = "writes"  // catching up gives way to writes
	Backoff Reason = "backoff" // a scan of the same feed and class has failed
)

const (
	// maxOvertaken is how many scans in a row may start ahead of a class that waits.
	maxOvertaken = 3
	// The backoff after a failed scan doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 50 * time.Millisecond, 2 * time.Second
	// writesLast is how long writes count as running after the log was seen to grow. It is short, so that an occasional
	// write, such as a checkpoint, costs little.
	writesLast = 50 * time.Millisecond
	// maxRest caps the pause after a scan, which may have been slow for reasons other than its own work.
	maxRest = 500 * time.Millisecond
	// sendPerByte estimates what it costs to send a byte. Sending cannot be timed, since a slow client would count as work.
	sendPerByte = 4 * time.Nanosecond
)

// Limits bound the scans of a member.
type Limits struct {
	// Workers is the number of concurrent scans, at least 1. If all of them are catch-up scans, one extra
	// scan may run at the end of the log.
	Workers int
	// CatchUpPercent is the share of the workers' time that catching up gets while writes run, from 1 to 100.
	CatchUpPercent int
}

// Dispatcher is the scheduling state of one reader. The zero value is idle.
type Dispatcher struct {
	state   State
	kind    kind
	ticket  uint64 // its place in the queue, which it keeps while its reader is away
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
	Interrupted bool // it has used up its quota, and there is more to read
	Failed      bool
	Bytes       int    // bytes that the reader will send
	Applied     uint64 // the highest index that it saw applied
}

// Machine is the state of all scans of a member.
type Machine struct {
	Limits

	waiting   []*Dispatcher // queued, with a reader that is ready to scan; one for each request at most
	running   []*Dispatcher
	tickets   uint64
	overtaken [classes]int
	backoffs  map[kind]backoff

	frontier    uint64    // the highest index that a scan saw applied
	writesUntil time.Time // writes count as running until then
	restUntil   time.Time // nothing catches up until then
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

// Finish ends the scan of d, which is running, and frees its worker.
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

// advance moves the frontier. Low-latency scans that are running may have missed what is new; the other readers learn of
// it when they wait for the log.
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
