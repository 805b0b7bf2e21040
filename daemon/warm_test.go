package daemon

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// loadLarge writes a collection that is large enough to be warmed. Its random attribute does not compress.
func (r *regions) loadLarge(name, collection string) {
	r.t.Helper()
	const total, batch = 21_000, 1000
	for first := 0; first < total; first += batch {
		var items, signals []string
		for i := first; i < first+batch; i++ {
			var noise strings.Builder
			for range 12 {
				noise.WriteString(rand.Text())
			}
			items = append(items, fmt.Sprintf(`{"collection":%q,"id":"f%d","noise":{"text":%q}}`, collection, i, noise.String()))
			signals = append(signals, fmt.Sprintf(`{"collection":%q,"item":"f%d","user":"u%d","signal":"view"}`, collection, i, i/2))
		}

		r.until("the items and their signals are written", func() error {
			if _, err := r.do(name, "POST", "/items", "["+strings.Join(items, ",")+"]", nil); err != nil {
				return err
			}
			_, err := r.do(name, "POST", "/signals", "["+strings.Join(signals, ",")+"]", nil)
			return err
		})
	}
}

func TestWarming_AMemberIsReadyOnlyWithItsSignalsAndItsPanel(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, sharded := range []bool{false, true} {
		t.Run(fmt.Sprint("sharded=", sharded), func(t *testing.T) {
			const name = "us-east"
			r := startWith(t, "", patient+"shards: {count: 1}\n", name)
			r.until("the log uses the capabilities of this version", func() error {
				_, err := r.do(name, "DELETE", "/users/u0", "", nil)
				return err
			})
			r.must(name, "PUT", "/collections/large", fmt.Sprintf(`{"sharded":%t}`, sharded), nil)
			r.loadLarge(name, "large")
			r.until("the signals are applied", func() error {
				_, err := r.do(name, "GET", "/items/f0?collection=large&consistency=linearizable", "", nil)
				return err
			})

			r.stops[name]()
			r.start(name)
			r.until("the member is ready", func() error {
				status := r.status(name)
				row := status.Regions[0]
				explained := slices.ContainsFunc(status.Health.Reasons, func(reason api.Reason) bool {
					return reason.Code == api.ReasonNotReady && reason.Detail != ""
				})
				if row.Warming != explained {
					t.Fatalf("warming: %t, with the reasons %v", row.Warming, status.Health.Reasons)
				}
				if _, body := request(t, "GET", "http://"+r.at[name].http+"/readyz/writes", ""); strings.Contains(body, "warming") {
					t.Fatalf("the only member waits for its caches before it gets writes: %s", body)
				}
				if row.Ready == nil || !*row.Ready {
					return errors.New("it is not")
				}
				return nil
			})

			for _, cache := range []string{"signals", "samples"} {
				if r.sumOfSeries(name, "tidal_query_cache_bytes "+cache) == 0 {
					t.Errorf("the member is ready, and its cache of %s is empty", cache)
				}
			}
			for _, report := range r.running[name].member.Copies().Reports() {
				if report.Cold {
					t.Errorf("the member is ready, and reports its copy of shard %d as cold", report.Shard)
				}
			}
		})
	}
}
