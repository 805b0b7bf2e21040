package httpd

import (
	"fmt"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// rates enforces per-key rate limits with the generic cell rate algorithm (GCRA). A key may burst up to one
// second's worth of requests.
type rates struct {
	perSecond map[string]int // by key name

	mu   sync.Mutex
	paid map[string]time.Time // each key's theoretical arrival time
}

// admit charges one request to key, or returns an error if that would exceed its rate limit.
func (r *rates) admit(key string, now time.Time) error {
	rate := r.perSecond[key]
	if rate == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	ahead := max(r.paid[key].Sub(now), 0) + time.Second/time.Duration(rate)
	if ahead > time.Second {
		p := api.NewProblem(api.CodeOverloaded, fmt.Sprintf("the key %s exceeds its %d requests per second on this member (auth.rates)", key, rate))
		p.RetryAfterMS = (ahead - time.Second).Milliseconds() + 1
		return p
	}
	r.paid[key] = now.Add(ahead)
	return nil
}
