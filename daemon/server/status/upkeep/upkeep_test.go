package upkeep

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMonitor_FollowsTheTrendOfTheLastSixHours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const perHour = 3600 * 1000
		var m Monitor
		start := time.Now()
		go m.Run(t.Context(), func(int) *api.Samples { // The disk fills for two hours, and then stays as it is.
			free := 1<<40 - uint64(min(time.Since(start), 2*time.Hour).Milliseconds())
			return &api.Samples{Seconds: []api.Sample{{Vitals: api.Vitals{DiskFreeBytes: &free}}}}
		})
		at := func(d time.Duration) *int64 {
			<-time.After(d - time.Since(start))
			synctest.Wait()
			return m.Report().DiskBytesPerHour
		}
		if rate := at(59 * time.Minute); rate != nil {
			t.Errorf("within the first hour: %d, want no trend", *rate)
		}
		if rate := at(time.Hour); rate == nil || *rate < perHour-1 || *rate > perHour+1 {
			t.Errorf("after an hour: %v, want %d", rate, perHour)
		}
		if rate := at(8 * time.Hour); rate == nil || *rate != 0 {
			t.Errorf("six hours after the disk stopped filling: %v, want 0", rate)
		}
	})
}

func TestCountMinutes_CountsTheRequestsOfThisMember(t *testing.T) {
	got := countMinutes(&api.Samples{NowMS: 1000_500, Seconds: []api.Sample{
		{End: 700, Vitals: api.Vitals{Errors: 99}}, // too old
		{End: 701, Vitals: api.Vitals{Errors: 1}},
		{End: 940, Vitals: api.Vitals{Errors: 2}, WriteHistogram: []uint32{40, 3, 41, 4}},
		{End: 941, Vitals: api.Vitals{Writes: 50}},
		{End: 1000, ReadHistogram: []uint32{30, 5}},
	}})
	if want := []api.RequestCount{{Requests: 5}, {Requests: 9, Failed: 2}, {}, {}, {Requests: 1, Failed: 1}}; !slices.Equal(got, want) {
		t.Errorf("minutes: %v, want %v", got, want)
	}
}

func TestMonitor_CountsOnlyTheScrapesOfPrometheus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Monitor
		served := 0
		h := m.Scrapes(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }))
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		h.ServeHTTP(httptest.NewRecorder(), r)
		if age := m.Report().ScrapeAgeMS; age != nil {
			t.Errorf("after a request of an operator: age %d, want none", *age)
		}
		r.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "10")
		h.ServeHTTP(httptest.NewRecorder(), r)
		<-time.After(time.Minute)
		if age := m.Report().ScrapeAgeMS; age == nil || *age != 60_000 || served != 2 {
			t.Errorf("a minute after a scrape: age %v, %d requests served; want 60000 and 2", age, served)
		}
	})
}
