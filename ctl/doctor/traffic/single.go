package traffic

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Request is a single request, with the member that received it.
type Request struct {
	Member string `json:"member"`
	api.Request
}

// Failed reports whether the request ended with an error.
func (r Request) Failed() bool { return r.Status != 0 }

// Result returns the error code, or "ok".
func (r Request) Result() string {
	if r.Failed() {
		return Error{Code: r.Code, Status: r.Status}.Name()
	}
	return "ok"
}

// Took formats the request's latency.
func (r Request) Took() string {
	if r.TookMS == 0 {
		return "-"
	}
	return words.Quantity(r.TookMS, "ms")
}

// Singles returns the individually recorded requests that satisfy match, newest first. Members record the
// latest failed or slow requests, and the slowest of each kind.
func Singles(members []Member, match func(Request) bool) []Request {
	all := []Request{}
	for _, m := range members {
		type identity struct {
			id string
			at int64
		}
		seen := map[identity]bool{} // A client may use one id for several requests.
		add := func(q api.Request) {
			if id := (identity{q.ID, q.At.UnixNano()}); q.ID != "" && !seen[id] && match(Request{m.Name, q}) {
				seen[id] = true
				all = append(all, Request{m.Name, q})
			}
		}
		for _, q := range m.Latest {
			add(q)
		}
		for _, row := range m.Rows {
			add(row.Slowest)
		}
	}
	slices.SortStableFunc(all, func(a, b Request) int { return b.At.Compare(a.At) })
	return all
}

// SlowestFirst sorts requests by how long they took.
func SlowestFirst(all []Request) {
	slices.SortStableFunc(all, func(a, b Request) int { return cmp.Compare(b.TookMS, a.TookMS) })
}
