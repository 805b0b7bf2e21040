// Package upkeep tracks the trends that alerts can see but a single status cannot: disk growth, the request
// error rate, the usage of fixed limits, read cache churn, and whether Prometheus is still scraping the
// member. They are reported in the member's status for `tidalctl doctor`.
//
// The measurements are kept in memory, and reset on restart. Only the backup record is stored on disk.
package upkeep

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

const (
	// The window and the minimum span match the TidalDiskFillsInADay alert. A shorter span would mistake a
	// bulk load or a compaction for a trend.
	trendWindow = 6 * time.Hour
	leastSpan   = time.Hour
	sampleEvery = 5 * time.Minute

	// countEvery is how often the requests are counted. Counting them for each status would make `tidalctl top` expensive.
	countEvery = 10 * time.Second

	// scrapeHeader is sent by Prometheus with every scrape. It distinguishes periodic scrapes from an
	// operator's one-off request.
	scrapeHeader = "X-Prometheus-Scrape-Timeout-Seconds"
)

// Monitor keeps the measurements of one member. The zero value is ready to use, and safe for concurrent use.
type Monitor struct {
	mu      sync.Mutex
	disk    []sample // oldest first, within trendWindow
	scraped time.Time
	minutes []api.RequestCount // is replaced, never modified
	limits  []api.Limit        // likewise
	memory  *api.ReadMemory    // likewise
}

type sample struct {
	at   time.Time
	free uint64
}

// Run measures until ctx ends. vitals returns the member's recent samples, or nil if it has none yet.
func (m *Monitor) Run(ctx context.Context, vitals func(seconds int) *api.Samples) {
	ticker := time.NewTicker(countEvery)
	defer ticker.Stop()
	for {
		if v := vitals(api.VitalsSeconds); v != nil && len(v.Seconds) > 0 {
			m.observe(v, time.Now())
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (m *Monitor) observe(v *api.Samples, now time.Time) {
	minutes, free := countMinutes(v), v.Seconds[len(v.Seconds)-1].DiskFreeBytes
	m.mu.Lock()
	defer m.mu.Unlock()
	m.minutes = minutes
	if free == nil || len(m.disk) > 0 && now.Sub(m.disk[len(m.disk)-1].at) < sampleEvery {
		return
	}
	m.disk = append(m.disk, sample{now, *free})
	for now.Sub(m.disk[0].at) > trendWindow {
		m.disk = m.disk[1:]
	}
}

// countMinutes sums up the requests of each minute, newest first.
func countMinutes(v *api.Samples) []api.RequestCount {
	minutes := make([]api.RequestCount, api.VitalsSeconds/60)
	for _, s := range v.Seconds {
		i := max(v.NowMS/1000-s.End, 0) / 60
		if i >= int64(len(minutes)) {
			continue
		}
		// The histograms count the requests that succeeded on this member. Sample.Writes would include those
		// sent to other members.
		var succeeded latency.Histogram
		succeeded.AddPairs(s.ReadHistogram)
		succeeded.AddPairs(s.WriteHistogram)
		minutes[i].Requests += succeeded.Count() + s.Errors
		minutes[i].Failed += s.Errors
	}
	return minutes
}

// Scrapes returns a handler that records Prometheus scrapes and passes every request to next.
func (m *Monitor) Scrapes(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(scrapeHeader) != "" {
			m.mu.Lock()
			m.scraped = time.Now()
			m.mu.Unlock()
		}
		next.ServeHTTP(w, r)
	})
}

// Report returns the fields DiskBytesPerHour, Minutes, Limits, ReadMemory and ScrapeAgeMS.
func (m *Monitor) Report() api.Upkeep {
	m.mu.Lock()
	defer m.mu.Unlock()
	u := api.Upkeep{DiskBytesPerHour: fillRate(m.disk), Minutes: m.minutes, Limits: m.limits, ReadMemory: m.memory}
	if !m.scraped.IsZero() {
		u.ScrapeAgeMS = new(time.Since(m.scraped).Milliseconds())
	}
	return u
}

// fillRate returns the bytes per hour by which the free space shrinks, by least squares; nil if the samples span less than
// leastSpan.
func fillRate(samples []sample) *int64 {
	if len(samples) == 0 || samples[len(samples)-1].at.Sub(samples[0].at) < leastSpan {
		return nil
	}
	var x, y, xx, xy float64
	for _, s := range samples {
		hours, used := s.at.Sub(samples[0].at).Hours(), float64(samples[0].free)-float64(s.free)
		x, y, xx, xy = x+hours, y+used, xx+hours*hours, xy+hours*used
	}
	n := float64(len(samples))
	return new(int64((n*xy - x*y) / (n*xx - x*x)))
}
