package replica

import (
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

const (
	// waiterBytes is what a waiting caller costs beside its data, so that bounds in bytes also bound
	// the number of callers.
	waiterBytes = 256

	// retryAfter is what an command.OverloadedError advises: long enough for several batches.
	retryAfter = 100 * time.Millisecond
)

// write is one caller of Write or Propose that waits.
//
// The caller owns it before admit and after it received from done, or after abandon returned true.
// Between these the queue owns it, then the loop. A caller that leaves earlier forgets it.
type write struct {
	data []byte
	ack  consensus.Ack
	// deletes: it only removes data, and may use the reserve of the disk.
	deletes bool
	// hidden is the work of applying it beyond that of its data, in bytes of the window.
	hidden int
	// term is the only one in which it may be proposed; 0: any.
	term uint64

	// done has capacity 1: exactly one answer is sent, and sending never blocks. result and err are
	// written before and read after.
	done   chan struct{}
	result Result
	err    error

	// next, prev and queued are guarded by the queue's mutex.
	next, prev *write
	queued     bool
}

func (w *write) size() int64 { return int64(len(w.data)) + waiterBytes }

// settle answers w. REQUIRES: w is no longer queued; called once.
func (w *write) settle(res Result, err error) {
	w.result, w.err = res, err
	w.done <- struct{}{}
}

// queue holds the client writes that were accepted but not proposed yet, oldest first, bounded in bytes. It is a
// doubly linked list, so a caller that gives up can remove its write from any place.
type queue struct {
	limit int64 // bytes, waiterBytes included

	mu struct {
		sync.Mutex
		head, tail *write
		bytes      int64
		closed     error // nil: open
	}
}

// admit appends w, or refuses with an *command.OverloadedError or the reason of close. wake says that the
// queue was empty, so that its owner may be asleep.
func (q *queue) admit(w *write) (wake bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.closed != nil {
		return false, q.mu.closed
	}
	if bytes := q.mu.bytes + w.size(); bytes > q.limit {
		return false, &command.OverloadedError{Queue: QueueWrites, Bytes: q.mu.bytes, Limit: q.limit, RetryAfter: retryAfter}
	}
	wake = q.mu.head == nil
	w.queued, w.prev, w.next = true, q.mu.tail, nil
	if q.mu.tail == nil {
		q.mu.head = w
	} else {
		q.mu.tail.next = w
	}
	q.mu.tail = w
	q.mu.bytes += w.size()
	return wake, nil
}

// abandon takes w out and reports whether it was still there: then nothing happened, and w is the
// caller's again.
func (q *queue) abandon(w *write) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !w.queued {
		return false
	}
	q.removeLocked(w)
	return true
}

// take appends to into, which is empty, the oldest writes with the same acknowledgement level for which an entry has room, and returns
// the sum of their work.
func (q *queue) take(into []*write, room entryRoom) (_ []*write, work int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for w := q.mu.head; w != nil; w = q.mu.head {
		more := work + len(w.data) + writeOverhead + w.hidden
		fits := more <= room.alone
		if len(into) > 0 {
			fits = more <= room.shared && w.ack == into[0].ack
		}
		if !fits {
			break
		}
		q.removeLocked(w)
		into = append(into, w)
		work = more
	}
	return into, work
}

// refuse answers everything that waits with err: nothing of it was proposed.
func (q *queue) refuse(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refuseLocked(err)
}

// refuseSome answers the waiting writes for which why returns an error, with that error.
func (q *queue) refuseSome(why func(deletes bool) error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for w := q.mu.head; w != nil; {
		next := w.next
		if err := why(w.deletes); err != nil {
			q.removeLocked(w)
			w.settle(Result{}, err)
		}
		w = next
	}
}

// close refuses everything that waits and all that comes, with err. The first reason stays.
func (q *queue) close(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.closed == nil {
		q.mu.closed = err
	}
	q.refuseLocked(q.mu.closed)
}

// bytes returns what the waiting writes hold.
func (q *queue) bytes() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.bytes
}

func (q *queue) refuseLocked(err error) {
	for w := q.mu.head; w != nil; w = q.mu.head {
		q.removeLocked(w)
		w.settle(Result{}, err)
	}
}

func (q *queue) removeLocked(w *write) {
	if w.prev == nil {
		q.mu.head = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		q.mu.tail = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.queued, w.prev, w.next = false, nil, nil
	q.mu.bytes -= w.size()
}
