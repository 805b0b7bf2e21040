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

// queueBytes bounds the lines that wait for the output. It is enough for about 4,000 lines.
const queueBytes = 1 << 20

// Queue is a writer that never blocks and never fails. A goroutine copies its lines to the output, in order. When the queue is
// full, it drops the oldest lines, so that the reason for an exit is never dropped in favor of earlier lines.
//
// It is safe for concurrent use, and its owner closes it.
type Queue struct {
	out     io.Writer
	notices slog.Handler  // writes directly to out
	done    chan struct{} // closed when the goroutine has ended

	mu      sync.Mutex
	changed sync.Cond // signals a new line, or closed
	lines   [][]byte  // oldest first
	bytes   int       // total size of lines
	dropped uint64
	closed  bool
}

// NewQueue starts a queue in front of out. After a gap, it reports the number of dropped lines to notices, which must write
// directly to out.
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

// Dropped returns the number of lines that did not fit in the queue, or that the output refused.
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

// run writes each line with a call of its own, so that the lines of processes that share a pipe do not interleave.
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

// next waits for a line, and returns it with the number of all lines that were dropped before it. ok is false once the queue
// is closed and empty.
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

// DroppedMetric returns the metric for a function such as Queue.Dropped. If dropped is nil, its value is 0.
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
