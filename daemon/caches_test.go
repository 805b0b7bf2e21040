package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// sumOfSeries returns the sum of the samples of a member whose name and labels begin with prefix.
func (r *regions) sumOfSeries(name, prefix string) (sum float64) {
	r.t.Helper()
	families, err := r.running[name].registry.Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			series := family.GetName()
			for _, label := range m.GetLabel() {
				series += " " + label.GetValue()
			}
			if strings.HasPrefix(series, prefix) {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// state.columns bounds the sum of all caches, in the replicated state and in the copies of 8 shards.
func TestCaches_ShareOneBudgetWithShards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const name, budget = "us-east", 1 << 20
	r := startWith(t, "", patient+"state: {columns: 1MiB}\n", name)
	r.until("the log uses the capabilities of this version", func() error {
		_, err := r.do(name, "DELETE", "/users/u0", "", nil)
		return err
	})
	r.must(name, "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.must(name, "PUT", "/collections/whole", `{}`, nil)
	collections := []string{"whole", "parts"}
	for _, c := range collections {
		for _, load := range []struct{ path, format string }{
			{"/items", `{"collection":%q,"id":"f%d","title":"film"}`},
			{"/embeddings", `{"collection":%q,"item":"f%d","vector":[1,2]}`},
			{"/signals", `{"collection":%q,"item":"f%d","user":"u1","signal":"view"}`},
		} {
			var records []string
			for i := range 60 {
				records = append(records, fmt.Sprintf(load.format, c, i))
			}
			r.until("POST "+load.path, func() error {
				_, err := r.do(name, "POST", load.path, "["+strings.Join(records, ",")+"]", nil)
				return err
			})
		}
	}
	checkBudget := func() {
		t.Helper()
		for _, metric := range []string{"tidal_query_columns_bytes", "tidal_query_cache_bytes"} {
			if sum := r.sumOfSeries(name, metric); sum > budget {
				t.Fatalf("%s is %.0f, want at most %d", metric, sum, budget)
			}
		}
	}

	r.until("each cache has memory", func() error {
		for _, c := range collections {
			r.read(name, "/search?q=film&collection="+c, nil)
			r.read(name, "/feed?user=u1&collection="+c, nil)
			if _, err := r.do(name, "POST", "/search", fmt.Sprintf(`{"collection":%q,"vector":[1,2]}`, c), nil); err != nil {
				return err
			}
			checkBudget()
		}
		for _, cache := range []string{"columns", "codes", "samples", "records", "postings"} {
			if r.sumOfSeries(name, "tidal_query_cache_bytes "+cache) == 0 {
				return fmt.Errorf("the cache of %s is empty", cache)
			}
		}
		return nil
	})

	// A column takes several hundred bytes in each store, so each collection alone needs more than its part of the budget.
	attributes := map[string]int{"whole": 1600, "parts": 200}
	for _, c := range collections {
		for i := 0; i < attributes[c]; i += 4 {
			r.read(name, fmt.Sprintf("/search?require=complete&collection=%s&facets=a%d,a%d,a%d,a%d", c, i, i+1, i+2, i+3), nil)
			checkBudget()
		}
	}
	if r.sumOfSeries(name, "tidal_query_columns_evictions_total") == 0 {
		t.Error("no column was evicted")
	}
}
