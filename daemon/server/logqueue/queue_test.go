package logqueue

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// output keeps what is written to it. It blocks until open is closed, and fails while broken is set.
type output struct {
	open chan struct{}

	mu     sync.Mutex
	broken bool
	lines  []string
}

func (o *output) Write(line []byte) (int, error) {
	<-o.open

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.broken {
		return 0, io.ErrClosedPipe
	}
	o.lines = append(o.lines, string(line))
	return len(line), nil
}

func (o *output) setBroken(broken bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.broken = broken
}

// newBlocked returns a queue whose output is blocked. The level of its log would hide a warning.
func newBlocked() (*Queue, *output) {
	out := &output{open: make(chan struct{})}
	return NewQueue(out, slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelError})), out
}

func write(t *testing.T, q *Queue, line string) {
	t.Helper()
	if n, err := io.WriteString(q, line); n != len(line) || err != nil {
		t.Fatalf("Write() = %d, %v; want %d, nil", n, err, len(line))
	}
}

func TestQueue_DropsTheOldestLinesWhileTheOutputIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lineBytes, excess = 1024, 7
		q, out := newBlocked()
		write(t, q, "being written")
		synctest.Wait()

		var lines []string
		for i := range queueBytes/lineBytes + excess {
			lines = append(lines, fmt.Sprintf("%*d", lineBytes, i))
			write(t, q, lines[i])
		}
		if got := q.Dropped(); got != excess {
			t.Errorf("Dropped() = %d, want %d", got, excess)
		}

		close(out.open)
		q.Close(time.Second)
		if out.lines[0] != "being written" || !strings.HasSuffix(out.lines[1], " lines=7\n") {
			t.Errorf("the output begins with %.200q, want the first line and the notice of the gap", out.lines[:2])
		}
		if !slices.Equal(out.lines[2:], lines[excess:]) {
			t.Errorf("%d lines follow the notice, want the newest %d in order", len(out.lines)-2, len(lines)-excess)
		}
	})
}

func TestQueue_ReportsRefusedLinesOnceWhenTheOutputWorksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, out := newBlocked()
		out.setBroken(true)
		close(out.open)
		for range 3 {
			write(t, q, "refused")
		}
		synctest.Wait()

		out.setBroken(false)
		write(t, q, "a")
		write(t, q, "b")
		q.Close(time.Second)

		if len(out.lines) != 3 || !strings.HasSuffix(out.lines[0], " lines=3\n") || q.Dropped() != 3 {
			t.Errorf("%d lines were dropped and the output is %q; want 3, and the notice before a and b", q.Dropped(), out.lines)
		}
	})
}

func TestQueue_CloseWaitsNoLongerThanItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, out := newBlocked()
		defer close(out.open)
		write(t, q, "blocked")

		start := time.Now()
		q.Close(time.Second)
		if waited := time.Since(start); waited != time.Second {
			t.Errorf("Close waited for %s, want 1s", waited)
		}
	})
}
