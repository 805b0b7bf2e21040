// Package traffic merges the members' request statistics and parses their log lines. It does no I/O.
package traffic

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

// Member holds one member's request statistics.
type Member struct {
	Name string
	api.Requests
}

// Source identifies a row by route, collection and API key.
type Source struct {
	Route      string `json:"route"`
	Collection string `json:"collection"` // empty if there is none, or if the request was rejected before it was known
	Key        string `json:"key"`        // empty if the requests had no valid key
}

// SourceOf returns the Source that requests of kind k are counted under.
func SourceOf(k api.RequestKind) Source { return Source{k.Route, k.Collection, k.Key} }

// String describes s, as in "GET /feed in films with the key storefront".
func (s Source) String() string {
	text := s.Route
	if s.Collection != "" {
		text += " in " + s.Collection
	}
	if s.Key != "" {
		text += " with the key " + s.Key
	}
	return text
}

// Row aggregates one source's requests across all members.
type Row struct {
	Source
	Count     uint64   `json:"count"`
	Failed    uint64   `json:"failed"` // includes both client and server errors
	PerSecond float64  `json:"per_second"`
	P50MS     *float64 `json:"p50_ms"` // null for streaming requests
	P99MS     *float64 `json:"p99_ms"`
	Errors    []Error  `json:"errors"`  // the most frequent first
	Members   []string `json:"members"` // members that received the requests
}

// Error counts a row's requests that failed with a particular code.
type Error struct {
	Code    api.Code  `json:"code"`
	Status  int       `json:"status"`
	Count   uint64    `json:"count"`
	LastAt  time.Time `json:"last_at"`
	Members []string  `json:"members"`
}

// Name returns the code or, for a response without one, the status.
func (e Error) Name() string { return cmp.Or(string(e.Code), fmt.Sprint(e.Status)) }

// Expected reports whether code is a normal result for a correct client: the item does not exist or has
// changed.
func Expected(code api.Code) bool {
	return code == api.CodeNotFound || code == api.CodePreconditionFailed
}

// Merge aggregates all members' rows. It sorts them by the number of unexpected errors and then by request
// count, both descending.
func Merge(members []Member) []Row {
	rows := []Row{}
	var latencies []latency.Histogram // parallel to rows
	index := map[Source]int{}
	for _, m := range members {
		for _, from := range m.Rows {
			source := SourceOf(from.RequestKind)
			if _, known := index[source]; !known {
				index[source] = len(rows)
				rows = append(rows, Row{Source: source, Errors: []Error{}})
				latencies = append(latencies, latency.Histogram{})
			}
			rows[index[source]].add(m, from)
			latencies[index[source]].AddPairs(from.Histogram)
		}
	}
	for i := range rows {
		r := &rows[i]
		if summary := latencies[i].Summary(); summary != nil {
			r.P50MS = &summary.P50MS
			r.P99MS = &summary.P99MS
		}
		slices.SortFunc(r.Errors, func(a, b Error) int {
			return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Code, b.Code))
		})
	}
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.Unexpected(), a.Unexpected()), cmp.Compare(b.Count, a.Count), cmp.Compare(a.String(), b.String()))
	})
	return rows
}

func (r *Row) add(m Member, from api.RequestRow) {
	r.Count += from.Count
	r.PerSecond += float64(from.Count) / max(m.Seconds, 1)
	r.Members = with(r.Members, m.Name)
	if from.Status == 0 {
		return
	}
	r.Failed += from.Count
	i := slices.IndexFunc(r.Errors, func(e Error) bool { return e.Code == from.Code && e.Status == from.Status })
	if i < 0 {
		i = len(r.Errors)
		r.Errors = append(r.Errors, Error{Code: from.Code, Status: from.Status})
	}
	e := &r.Errors[i]
	e.Count, e.Members = e.Count+from.Count, with(e.Members, m.Name)
	if from.LastAt.After(e.LastAt) {
		e.LastAt = from.LastAt
	}
}

func with(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// Unexpected counts the errors that are not Expected.
func (r *Row) Unexpected() (n uint64) {
	for _, e := range r.Errors {
		if !Expected(e.Code) {
			n += e.Count
		}
	}
	return n
}

// ServerFault reports whether a status is counted in api.Vitals.Errors.
func ServerFault(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
}

// Routine reports whether the row contains only monitoring requests without unexpected errors. Such rows
// would drown out application traffic.
func (r *Row) Routine() bool {
	return strings.HasPrefix(r.Route, "GET /cluster/") && r.Unexpected() == 0
}

// Cells formats the row's route, collection, key, request rate, p99 latency, error rate and most frequent
// error.
func (r *Row) Cells() []string {
	rate, p99, failed, often := words.Count(uint64(math.Round(r.PerSecond))), "-", "-", ""
	switch {
	case r.PerSecond < 0.05:
		rate = "<0.1"
	case r.PerSecond < 9.95:
		rate = fmt.Sprintf("%.1f", r.PerSecond)
	}
	if r.P99MS != nil {
		p99 = words.Quantity(*r.P99MS, "ms")
	}
	if r.Failed > 0 {
		failed, often = Share(r.Failed, r.Count), r.Errors[0].Name()
	}
	return []string{r.Route, cmp.Or(r.Collection, "-"), cmp.Or(r.Key, "-"), rate, p99, failed, often}
}

// Share formats part/whole as a percentage. It never rounds to 0% or 100%.
func Share(part, whole uint64) string {
	percent := 100 * float64(part) / float64(max(whole, 1))
	switch {
	case part >= whole:
		return "100%"
	case part > 0 && percent < 0.1:
		return "<0.1%"
	}
	return fmt.Sprintf("%.1f%%", min(percent, 99.9))
}
