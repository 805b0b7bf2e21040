package daemon

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// totals adds up a series. timed counts the seconds that have a latency of writes.
func totals(series []*api.Vitals) (writes, reads, failed uint64, timed int) {
	for _, v := range series {
		if v != nil {
			writes, reads, failed = writes+v.Writes, reads+v.Reads, failed+v.Errors
			if v.WriteLatency != nil {
				timed++
			}
		}
	}
	return writes, reads, failed, timed
}

func (r *regions) untilVitals(through, what string, check func(members map[string][]*api.Vitals, cluster []*api.Vitals) error) {
	r.t.Helper()
	r.until(what, func() error {
		var s api.VitalsSeries
		r.must(through, "GET", "/cluster/vitals", "", &s)
		members := map[string][]*api.Vitals{}
		for _, m := range s.Members {
			members[m.Name] = m.Series
		}
		return check(members, s.Cluster)
	})
}

func TestVitals_CountARequestOnceAndADeadMemberAsUnknown(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	leader, followers := r.leader()
	entry, other := followers[0], followers[1]
	r.until("every row has vitals", func() error {
		s := r.status(entry)
		if s.Vitals == nil || slices.ContainsFunc(s.Regions, func(row api.Region) bool { return row.Vitals == nil || row.Vitals.LagEvents == nil }) {
			return errors.New("some are missing")
		}
		return nil
	})
	for i := range 5 {
		r.must(entry, "POST", "/items", fmt.Sprintf(`{"id":"i%d"}`, i), nil)
		r.must(entry, "GET", "/feed?region="+other, "", nil)
	}
	r.must(entry, "PUT", "/collections/films", `{}`, nil)
	r.untilVitals(other, "the requests count where they arrived", func(members map[string][]*api.Vitals, cluster []*api.Vitals) error {
		for name, series := range members {
			writes, reads, failed, timed := totals(series)
			if writes < 6 || failed != 0 || (timed > 0) != (name == entry) || (reads > 0) != (name == entry) {
				return fmt.Errorf("%s has %d writes, %d reads, %d errors and %d seconds with a write latency", name, writes, reads, failed, timed)
			}
		}
		if _, reads, _, _ := totals(cluster); reads != 5 || len(cluster) != api.VitalsSeconds {
			return fmt.Errorf("the cluster has %d reads in %d seconds", reads, len(cluster))
		}
		return nil
	})

	r.stops[other]()
	for path, want := range map[string]int{
		"/feed?region=" + other:       http.StatusServiceUnavailable,
		"/items/none":                 http.StatusNotFound,
		"/cluster/vitals?seconds=301": http.StatusBadRequest,
		"/internal/samples":           http.StatusNotFound,
	} {
		if got, body := request(t, "GET", "http://"+r.at[entry].http+path, ""); got != want {
			t.Errorf("GET %s = %d %s, want %d", path, got, body, want)
		}
	}
	if _, body := request(t, "POST", "http://"+r.at[entry].http+"/ingest", `{"kind":"item","id":"streamed"}`); !strings.Contains(body, `"done":true`) {
		t.Fatalf("the stream ended with %s", body)
	}
	r.untilVitals(leader, "the failure and the stream count", func(members map[string][]*api.Vitals, cluster []*api.Vitals) error {
		if slices.ContainsFunc(members[other], func(v *api.Vitals) bool { return v != nil }) {
			return errors.New("the stopped member has vitals")
		}
		_, _, _, streamed := totals(members[leader])
		if _, reads, failed, _ := totals(cluster); reads != 7 || failed != 1 || streamed != 1 {
			return fmt.Errorf("%d reads, %d errors and %d seconds with the latency of a stream", reads, failed, streamed)
		}
		if last := cluster[len(cluster)-1]; last == nil || last.Unreported != 1 {
			return fmt.Errorf("the last second is %+v", last)
		}
		return nil
	})
}

func TestMetrics_ExistBeforeAnythingHappens(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	text := scrape(t, started(t))
	for _, want := range []string{
		`member_id="1",version="test"} 1`,
		`tidal_replica_quarantined{cause="divergent",group="0"} 0`,
		`tidal_replica_reseed_required{group="0"} 0`,
		`tidal_replica_reseed_refused{group="0"} 0`,
		`tidal_replica_reseeds_in_a_row{group="0"} 0`,
		`tidal_replica_divergence_unresolved{group="0"} 0`,
		`tidal_replica_scrubs_total{result="rot"} 0`,
		`tidal_member_handovers_total{reason="disk_slow"} 0`,
		`tidal_data_searches_total{outcome="busy"} 0`,
		`tidal_shard_reads_total{outcome="missing"} 0`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	if n := strings.Count(text, "tidal_httpd_request_seconds_count"); n > 1 {
		t.Errorf("%d routes have a histogram after one request", n)
	}
}

func TestMetrics_CountSearchesAndReadsOfShards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	d := started(t)
	for _, r := range [][3]string{
		{"PUT", "/collections/parts", `{"sharded":true}`},
		{"GET", "/items/a?collection=parts", ""},
		{"GET", "/search?q=a&collection=unknown", ""},
		{"GET", "/search?q=a", ""},
	} {
		request(t, r[0], "http://"+d.HTTPAddr().String()+r[1], r[2])
	}
	text := scrape(t, d)
	for _, want := range []string{`tidal_data_searches_total{outcome="refused"} 1`, "tidal_data_search_seconds_count 1", "tidal_shard_read_seconds_count 1"} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
