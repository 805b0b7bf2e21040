package client

import (
	"sync"

	"github.com/tidaldb/tidal/daemon/api/position"
)

// maxBacklogBytes limits how far Follow reads ahead of its handler. A single batch from a member can be larger.
const maxBacklogBytes = 4 << 20

// backlog is a bounded queue between a stream's reader and its handler. It merges the waiting batches into one.
type backlog struct {
	mu      sync.Mutex
	changed *sync.Cond
	waiting *Batch // nil if the handler has taken everything
	size    int    // of waiting's lines, in bytes
	ended   error
}

func newBacklog() *backlog {
	q := &backlog{}
	q.changed = sync.NewCond(&q.mu)
	return q
}

// add blocks until there is room for b, whose lines have size bytes. It fails if the backlog has ended.
func (q *backlog) add(b Batch, size int) error {
	q.mu.Lock()
	defer q.mu.Unlock()

	for q.ended == nil && !q.hasRoomFor(b, size) {
		q.changed.Wait()
	}
	if q.ended != nil {
		return q.ended
	}

	if q.waiting == nil {
		q.waiting = &b
	} else {
		q.waiting.Changes = append(q.waiting.Changes, b.Changes...)
		q.waiting.Position = b.Position
	}
	q.size += size
	q.changed.Broadcast()
	return nil
}

func (q *backlog) hasRoomFor(b Batch, size int) bool {
	if q.waiting == nil {
		return true
	}

	// The pages of a snapshot are already large, and each one repeats the schemas that have changed.
	inSnapshot := position.RowOf(q.waiting.After) != "" || position.RowOf(b.After) != ""
	return !inSnapshot && q.size+size <= maxBacklogBytes
}

// take blocks until a batch has arrived, and returns all that are waiting as one. After the last, it returns the error
// that was passed to end.
func (q *backlog) take() (Batch, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for q.waiting == nil && q.ended == nil {
		q.changed.Wait()
	}
	if q.waiting == nil {
		return Batch{}, q.ended
	}

	b := *q.waiting
	q.waiting = nil
	q.size = 0
	q.changed.Broadcast()
	return b, nil
}

// end records why no more batches will be added, or taken. Only the first reason is kept.
func (q *backlog) end(reason error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.ended == nil {
		q.ended = reason
	}
	q.changed.Broadcast()
}
