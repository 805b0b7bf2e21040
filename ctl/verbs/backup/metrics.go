package backup

import (
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"
)

// Limits for the metrics endpoint.
const (
	scrapeTimeout  = 10 * time.Second
	maxScrapes     = 8
	maxScrapeBytes = 32 << 10
)

const recoveryPointText = `# HELP tidal_backup_recovery_point_timestamp_seconds The latest restorable time in the backup store, or 0 if unknown.
# TYPE tidal_backup_recovery_point_timestamp_seconds gauge
tidal_backup_recovery_point_timestamp_seconds %d
`

// recoveryPoint is the backup follower's Prometheus gauge. The follower exports it because a member that
// serves the log cannot tell whether it reached the store.
type recoveryPoint struct{ seconds atomic.Int64 }

func (p *recoveryPoint) set(t time.Time) { p.seconds.Store(max(t.Unix(), 0)) }

func (p *recoveryPoint) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = fmt.Fprintf(w, recoveryPointText, p.seconds.Load()) // Prometheus reports a scrape that fails.
}

// serve serves the metric on l until stop is called, which closes l.
func (p *recoveryPoint) serve(l net.Listener) (stop func()) {
	mux := http.NewServeMux()
	mux.Handle("/metrics", p)
	server := &http.Server{
		Handler:        mux,
		ReadTimeout:    scrapeTimeout,
		WriteTimeout:   scrapeTimeout,
		MaxHeaderBytes: maxScrapeBytes,
	}
	server.SetKeepAlivesEnabled(false) // Idle connections would count towards maxScrapes.

	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(netutil.LimitListener(l, maxScrapes)) })
	return func() {
		_ = server.Close()
		serving.Wait()
	}
}
