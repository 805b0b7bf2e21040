// Package upkeep measures what the alerts see and a single status cannot: the trend of the disk, the share of failed
// requests, the use of fixed limits, the turnover of the caches of reads, and whether Prometheus still scrapes the member. The measurements are kept in memory, and begin again
// with every start. Only the record of backups is stored on the disk.
//
// Callers: package daemon, which adds them to the member's status for `tidalctl doctor`.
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
	// The window and the least span are those of the alert TidalDiskFillsInADay. A shorter span would mistake a bulk load
	// or a compaction for a trend.
	trendWindow = 6 * time.Hour
	leastSpan   = time.Hour
	sampleEvery = 5 * time.Minute

	// countEvery is how often the requests are counted. Counting them for each status would make `tidalctl top` expensive.
	countEvery = 10 * time.Second

	// scrapeHeader is sent by Prometheus with every scrape. It distinguishes a scrape from an operator's single request,
	// after which no further one is due.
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

// Run measures until ctx ends. The function vitals returns the member's last seconds, or nil if it has none yet.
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
		// The histograms have the requests that succeeded here. Sample.Writes would also count those sent to other members.
		var succeeded latency.Histogram
		succeeded.AddPairs(s.ReadHistogram)
		succeeded.AddPairs(s.WriteHistogram)
		minutes[i].Requests += succeeded.Count() + s.Errors
		minutes[i].Failed += s.Errors
	}
	return minutes
}

// Scrapes returns a handler that records the scrapes of Prometheus and passes every request to next.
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
