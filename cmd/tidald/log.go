package main

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
)

// keptLogBytes bounds the lines that a member keeps for GET /cluster/logs. It is enough for about 4,000 lines.
const keptLogBytes = 1 << 20

// newLogger returns the logger of a member, which writes to out and to the returned tail.
func newLogger(c config.Log, out io.Writer) (*slog.Logger, *logTail) {
	tail := &logTail{started: time.Now()}
	if c.JSON {
		return slog.New(newHandler(c, io.MultiWriter(tail, out))), tail
	}

	asJSON := c
	asJSON.JSON = true
	return slog.New(slog.NewMultiHandler(newHandler(asJSON, tail), newHandler(c, out))), tail
}

// newHandler returns a handler that writes to out, using the format and level in c.
func newHandler(c config.Log, out io.Writer) slog.Handler {
	options := &slog.HandlerOptions{Level: c.Level, ReplaceAttr: readableDurations}
	if c.JSON {
		return slog.NewJSONHandler(out, options)
	}
	return slog.NewTextHandler(out, options)
}

// readableDurations formats durations with a unit, which the JSON handler would otherwise write as bare
// nanoseconds.
func readableDurations(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindDuration {
		return slog.String(a.Key, a.Value.Duration().String())
	}
	return a
}

// logTail keeps the last lines of the log. It is safe for concurrent use.
type logTail struct {
	started time.Time

	mu    sync.Mutex
	lines []json.RawMessage // oldest first
	bytes int               // total size of lines
	last  uint64            // the number of the newest line
}

// Write stores one line. slog handlers write exactly one line per call.
func (t *logTail) Write(line []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, bytes.Clone(line))
	t.bytes += len(line)
	t.last++
	for t.bytes > keptLogBytes {
		t.bytes -= len(t.lines[0])
		t.lines[0] = nil
		t.lines = t.lines[1:]
	}
	return len(line), nil
}

// after returns the lines that are kept and have a number greater than n.
func (t *logTail) after(n uint64) api.Logs {
	t.mu.Lock()
	defer t.mu.Unlock()
	newer := int(min(t.last-min(n, t.last), uint64(len(t.lines))))
	return api.Logs{Started: t.started, Last: t.last, Lines: slices.Clone(t.lines[len(t.lines)-newer:])}
}
