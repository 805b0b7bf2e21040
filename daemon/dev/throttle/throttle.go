// Package throttle slows the disk and the links of a member as a file says; see api.Throttle. From outside the process, that would
// need root. No request can reach it, and the rest of the member sees only a slow machine.
//
// Callers: package daemon, if drills are enabled.
package throttle

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/beat"
)

// Throttle follows one file. It is safe for concurrent use.
type Throttle struct {
	path    string
	life    context.Context // ends with Release
	release context.CancelFunc

	mu     sync.Mutex
	limits api.Throttle
	readAt time.Time
}

// Open returns the Throttle of a file, which it creates if it is missing.
func Open(path string) (*Throttle, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", api.EnvThrottleFile, err)
	}

	t := &Throttle{path: path}
	t.life, t.release = context.WithCancel(context.Background())
	return t, f.Close()
}

// Release ends all limits for good, so that the member can stop. t may be nil.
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

// read returns no limits for a file that is missing, empty or invalid.
func read(path string) (limits api.Throttle) {
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &limits) != nil {
		return api.Throttle{}
	}
	return limits
}

// wait sleeps for the delay of one call. It computes the delay repeatedly, so that the end of a fault frees the calls that wait.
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
