package replica

import (
	"sync"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// mailbox is a queue whose put never blocks, so that workers and loop can always pass work to each other. Its content
// is bounded elsewhere: bytes of client writes, bytes of peer messages, and raft's limits on uncommitted and applying
// bytes. A limit here could deadlock loop and worker.
type mailbox[T any] struct {
	// wake has capacity 1 and holds a token whenever something was put since the last receive. Two
	// mailboxes of one owner may share it.
	wake chan struct{}

	mu struct {
		sync.Mutex
		in     []T
		closed bool
	}
}

func newMailbox[T any](wake chan struct{}) *mailbox[T] { return &mailbox[T]{wake: wake} }

// put adds v and reports whether the mailbox was open; if it was closed, v is dropped.
func (m *mailbox[T]) put(v ...T) bool {
	m.mu.Lock()
	if m.mu.closed {
		m.mu.Unlock()
		return false
	}
	m.mu.in = append(m.mu.in, v...)
	m.mu.Unlock()
	beat.Wake(m.wake)
	return true
}

// take returns everything that was put, in order. It clears spare and uses it as the next buffer; the caller passes
// the result of the previous take.
func (m *mailbox[T]) take(spare []T) []T {
	clear(spare)
	m.mu.Lock()
	defer m.mu.Unlock()
	out := m.mu.in
	m.mu.in = spare[:0]
	return out
}

// close refuses every later put and returns what was never taken.
func (m *mailbox[T]) close() []T {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.closed = true
	out := m.mu.in
	m.mu.in = nil
	return out
}
