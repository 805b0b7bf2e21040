package changefeed

import (
	"cmp"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// failuresEvery is the minimum interval between log messages about failed scans. A broken log fails every
// attempt by every client.
const failuresEvery = 10 * time.Second

// failures rate-limits log messages about failed scans.
type failures struct {
	mu         sync.Mutex
	logged     time.Time
	suppressed int // messages skipped since the last one logged
}

func (s *Source) logNewStream(r *Reader) {
	if s.Logger == nil {
		return
	}
	interval := s.advanceInterval()
	if r.mode == api.ModeLowLatency {
		interval = 0
	}
	s.Logger.Info("feed stream opened", "feed", r.Feed, "span", spanOf(r.Filter), "mode", cmp.Or(r.mode, api.ModeThroughput),
		"interval", interval, "index", r.at.Index, "snapshot", r.InSnapshot())
}

// logFailedScan logs err unless it is a client error.
func (s *Source) logFailedScan(r *Reader, err error) {
	if _, refused := errors.AsType[api.ClientError](err); refused || s.Logger == nil {
		return
	}
	f := &s.failures
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.logged) < failuresEvery {
		f.suppressed++
		return
	}
	s.Logger.Warn("feed scan failed", "feed", r.Feed, "span", spanOf(r.Filter), "index", r.at.Index, "err", err, "suppressed", f.suppressed)
	f.logged, f.suppressed = time.Now(), 0
}

// spanOf describes a stream's filter for logging. It omits the user id, because deleting a user cannot erase
// log messages.
func spanOf(f change.Filter) string {
	var parts []string
	for _, p := range [...]struct{ name, value string }{
		{"collection", strings.Join(f.Collections, ",")}, {"kind", strings.Join(f.Kinds, ",")}, {"item", f.Item}, {"prefix", f.Prefix},
	} {
		if p.value != "" {
			parts = append(parts, p.name+"="+p.value)
		}
	}
	if f.User != "" {
		parts = append(parts, "user")
	}
	if f.Part != (change.Part{}) {
		parts = append(parts, "part")
	}
	return cmp.Or(strings.Join(parts, " "), "all")
}
