package proxy

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

const (
	// maxResponseBytes bounds the response of another member. The largest one is a feed or a search with api.MaxFeedLimit
	// items of api.MaxItemBytes each, and their explanations.
	maxResponseBytes = 128 << 20
	// defaultResultsBytes is the size of Results that a caller receives if it names none: the default of gRPC.
	defaultResultsBytes = 4 << 20
	// resultOverhead is what a result takes beside its bytes in Results, at most.
	resultOverhead = 6
)

// errResultTooLarge replaces the result of a write that was applied, but whose refusals the caller cannot receive.
var errResultTooLarge = api.NewProblem(api.CodeOutcomeUnknown, "the leader has refused so many records that it cannot list them; "+
	"the other records of this request were applied")

// fitResults shortens results until they take at most limit bytes in a reply. The caller would reject a larger reply as a whole,
// and all writes of the request would fail with it. The largest results first lose the details of their refusals, all but
// the first; if that is not enough, they are replaced by a problem. So only writes with many refused records are affected.
func fitResults(results []Result, limit int) {
	if !slices.ContainsFunc(results, func(r Result) bool { return len(r.Refused) > 0 }) {
		return // see TestLimits_ResultsWithoutRefusalsFit
	}
	sizes, order, total := make([]int, len(results)), make([]int, len(results)), 0
	measure := func(i int) {
		total -= sizes[i]
		sizes[i] = proto.Size(encodeResult(&results[i])) + resultOverhead
		total += sizes[i]
	}
	for i := range results {
		order[i] = i
		measure(i)
	}
	for _, shorten := range []func(*Result){dropDetails, func(r *Result) { *r = Result{Err: errResultTooLarge} }} {
		if total <= limit {
			return
		}
		slices.SortFunc(order, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
		for _, i := range order {
			if total > limit && len(results[i].Refused) > 0 {
				shorten(&results[i])
				measure(i)
			}
		}
	}
}

// dropDetails leaves the detail of the first refusal, and the record numbers and codes of all.
func dropDetails(r *Result) {
	short := make([]command.Refusal, len(r.Refused)) // the state machine may have kept the original
	for i, f := range r.Refused {
		short[i] = command.Refusal{Record: f.Record, Code: f.Code}
	}
	short[0] = r.Refused[0]
	r.Refused = short
}
