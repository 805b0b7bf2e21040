package local

import (
	"context"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/base/supervise"
)

// setPaused pauses or resumes p.
func setPaused(p *supervise.Process, paused bool) {
	signal := resumeSignal
	if paused {
		signal = pauseSignal
	}
	_ = p.Signal(signal) // The process may have exited.
}

// Poll calls done repeatedly until it returns true. If ctx is cancelled first, Poll returns the cause.
func Poll(ctx context.Context, done func() bool) error {
	for !done() {
		if err := client.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// isReady checks a member's /readyz endpoint, as a Kubernetes readiness probe would.
func isReady(ctx context.Context, transport http.RoundTripper, endpoint string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/readyz", nil)
	if err != nil {
		return false
	}
	req.Close = true
	res, err := transport.RoundTrip(req)
	if err != nil {
		return false
	}
	_ = res.Body.Close()
	return res.StatusCode == http.StatusOK
}
