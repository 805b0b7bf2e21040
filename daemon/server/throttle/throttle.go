// Package throttle slows down a member's disk and network for drills, as specified in a file (see
// api.Throttle). Doing so from outside the process would require root. It cannot be controlled through the
// API, and to the rest of the member it looks like a slow machine.
package throttle

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// Throttle applies the limits in one file. It is safe for concurrent use.
type Throttle struct {
	path    string
	life    context.Context // cancelled by Release
	release context.CancelFunc

	mu     sync.Mutex
	limits api.Throttle
	readAt time.Time
}

// Open returns a Throttle controlled by the file at path, creating the file if it is missing.
func Open(path string) (*Throttle, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", api.EnvThrottleFile, err)
	}

	t := &Throttle{path: path}
	t.life, t.release = context.WithCancel(context.Background())
	return t, f.Close()
}

// Release permanently lifts all limits, so that the member can stop. t may be nil.
func (t *Throttle) Release() {
	if t != nil {
		t.release()
	}
}

// current returns the limits that are in force.
func (t *Throttle) current() api.Throttle {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if now.Sub(t.readAt) >= api.ThrottleRefresh {
		t.limits = read(t.path)
		t.readAt = now
	}
	if t.life.Err() != nil || !now.Before(t.limits.Until) {
		return api.Throttle{}
	}
	return t.limits
}

// read loads the limits from path. A missing, empty or invalid file means no limits.
func read(path string) (limits api.Throttle) {
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &limits) != nil {
		return api.Throttle{}
	}
	return limits
}

// wait sleeps for the duration that delay returns. It keeps re-evaluating delay, so that lifting a fault
// unblocks waiting calls.
func (t *Throttle) wait(delay func(api.Throttle) time.Duration) {
	began := time.Now()
	for {
		left := delay(t.current()) - time.Since(began)
		if left <= 0 {
			return
		}
		beat.Sleep(t.life, min(left, api.ThrottleRefresh))
	}
}
