// Package logqueue provides non-blocking log output. A member logs while holding locks that writes need, so a
// stalled log collector would otherwise stop the cluster.
package logqueue

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// queueBytes is the queue's capacity, enough for about 4,000 lines.
const queueBytes = 1 << 20

// Queue is an io.Writer that never blocks or fails. A background goroutine copies its lines to the output in
// order. A full queue drops its oldest lines, so that a final error message survives.
//
// It is safe for concurrent use, and must be closed.
type Queue struct {
	out     io.Writer
	notices slog.Handler  // writes directly to out
	done    chan struct{} // closed when run exits

	mu      sync.Mutex
	changed sync.Cond // signalled by Write and Close
	lines   [][]byte  // oldest first
	bytes   int       // total size of lines
	dropped uint64
	closed  bool
}

// NewQueue returns a Queue that writes to out. It reports dropped lines to notices, which must write to out
// directly rather than through the queue.
func NewQueue(out io.Writer, notices slog.Handler) *Queue {
	q := &Queue{out: out, notices: notices, done: make(chan struct{})}
	q.changed.L = &q.mu
	go q.run()
	return q
}

// Write queues one line. slog handlers write exactly one line per call.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for len(q.lines) > 0 && q.bytes+len(line) > queueBytes {
		q.pop()
		q.dropped++
	}

	q.lines = append(q.lines, bytes.Clone(line))
	q.bytes += len(line)
	q.changed.Signal()
	return len(line), nil
}

// Dropped returns the number of lines lost to queue overflow or write errors.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// Close waits up to limit for the queued lines to be written. A blocked write cannot be interrupted, so after
// a timeout the goroutine lives on until the write completes or the process exits.
func (q *Queue) Close(limit time.Duration) {
	q.mu.Lock()
	q.closed = true
	q.changed.Signal()
	q.mu.Unlock()

	select {
	case <-q.done:
	case <-time.After(limit):
	}
}

// run drains the queue. It makes one Write call per line, so that lines from processes that share a pipe are
// not mixed up.
func (q *Queue) run() {
	defer close(q.done)

	var reported uint64
	for {
		line, dropped, ok := q.next()
		if dropped > reported && q.report(dropped-reported) == nil {
			reported = dropped
		}
		if !ok {
			return
		}

		if _, err := q.out.Write(line); err != nil {
			q.mu.Lock()
			q.dropped++
			q.mu.Unlock()
		}
	}
}

// next blocks until a line is available, and returns it with the total number of lines dropped so far. ok is
// false once the queue is closed and empty.
func (q *Queue) next() (line []byte, dropped uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for len(q.lines) == 0 {
		if q.closed {
			return nil, q.dropped, false
		}
		q.changed.Wait()
	}
	return q.pop(), q.dropped, true
}

// pop removes the oldest line. REQUIRES: mu is held, and there is a line.
func (q *Queue) pop() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines = q.lines[1:]
	q.bytes -= len(line)
	return line
}

// report logs the number of dropped lines, regardless of the log level.
func (q *Queue) report(lines uint64) error {
	notice := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped because the output was blocked or failed", 0)
	notice.AddAttrs(slog.Uint64("lines", lines))
	return q.notices.Handle(context.Background(), notice)
}

// DroppedMetric returns a counter that reads its value from dropped, typically Queue.Dropped. If dropped is
// nil, the counter is always 0.
func DroppedMetric(dropped func() uint64) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "tidal_journal_log_dropped_total",
		Help: "Log lines dropped because writing to standard error blocked or failed.",
	}, func() float64 {
		if dropped == nil {
			return 0
		}
		return float64(dropped())
	})
}
