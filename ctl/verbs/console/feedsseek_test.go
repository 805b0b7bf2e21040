package console

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// logOfSizes responds as a member whose entry i+1 has sizes[i] changes.
func logOfSizes(sizes []int, requests *atomic.Int64) func(http.ResponseWriter, *http.Request) []any {
	end := fmt.Sprintf("7f3a91c2-%d", len(sizes))
	return func(_ http.ResponseWriter, r *http.Request) (lines []any) {
		if r.URL.Path == "/feeds" {
			return []any{api.Feeds{Feeds: []api.Feed{{Name: "f", Newest: end}}}}
		}
		requests.Add(1)
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		entry, record := max(0, len(sizes)-limit)+1, 0
		if parts := strings.Split(r.FormValue("after"), "-"); len(parts) > 1 {
			entry, _ = strconv.Atoi(parts[1])
			if len(parts) == 2 {
				entry++
			} else {
				record, _ = strconv.Atoi(parts[2])
				record++
			}
		}
		for ; entry <= len(sizes); entry, record = entry+1, 0 {
			for ; record < sizes[entry-1]; record++ {
				id := fmt.Sprintf("7f3a91c2-%d-%d", entry, record)
				lines = append(lines, api.Change{ID: id, Kind: api.KindDelete})
				if len(lines) == limit {
					return append(lines, api.Change{ID: id, Kind: api.KindResolved})
				}
			}
		}
		return append(lines, api.Change{ID: end, Kind: api.KindResolved})
	}
}

func TestFeedsPoller_ShowsTheNewestChangesAfterABulkLoad(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, sizes := range map[string][]int{
		"one write after a load":     append(slices.Repeat([]int{1000}, 40), 1),
		"empty entries after a load": append(slices.Repeat([]int{1000}, 600), 0, 0, 0),
		"small batches":              slices.Repeat([]int{10}, 2000),
		"one huge entry":             {1, 100_000},
		"just over two pages":        {2*tailPage + 1},
		"exactly three pages":        {3 * tailPage},
		"just over three pages":      {3 * tailPage, 1},
	} {
		var want []string
		for entry := len(sizes); entry > 0; entry-- {
			for record := sizes[entry-1] - 1; record >= 0 && len(want) < 64; record-- {
				want = append(want, fmt.Sprintf("7f3a91c2-%d-%d", entry, record))
			}
		}
		var requests atomic.Int64
		var p feedsPoller
		c := clientOfHandler(t, logOfSizes(sizes, &requests))
		for poll, most := range []int64{30, 1} {
			report, err := p.fetch(t.Context(), c, viewmodel.Query{Name: "f"})
			var got []string
			for _, change := range report.Tail.Changes {
				got = append(got, change.Position)
			}
			if n := requests.Swap(0); err != nil || !slices.Equal(got, want) || report.Tail.Behind || n > most {
				t.Errorf("%s, poll %d: %d changes from %v, want %d from %s; behind %t, %d requests, error %v %s",
					name, poll, len(got), got[:min(1, len(got))], len(want), want[0], report.Tail.Behind, n, err, report.Tail.Error)
			}
		}
	}
}
