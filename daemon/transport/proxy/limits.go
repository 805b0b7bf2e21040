package proxy

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

const (
	// maxResponseBytes limits the size of a peer's response. The largest is a feed or search with
	// api.MaxFeedLimit items of api.MaxItemBytes each, plus their explanations.
	maxResponseBytes = 128 << 20
	// resultOverhead is the maximum framing overhead per result in Results.
	resultOverhead = 6
)

// errResultTooLarge is returned for a write that was applied, but whose list of rejected records does not fit
// in the reply.
var errResultTooLarge = api.NewProblem(api.CodeOutcomeUnknown, "the leader has refused so many records that it cannot list them; "+
	"the other records of this request were applied")

// fitResults trims results to fit in a reply of limit bytes. The caller would reject a larger reply outright,
// failing every write in the batch. The largest results first lose the details of all but their first
// refusal. If that is not enough, they are replaced by an error. Only writes with many rejected records are
// affected.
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

// dropDetails removes the detail from every refusal in r except the first. Record numbers and codes are kept.
func dropDetails(r *Result) {
	short := make([]command.Refusal, len(r.Refused)) // the state machine may have kept the original
	for i, f := range r.Refused {
		short[i] = command.Refusal{Record: f.Record, Code: f.Code}
	}
	short[0] = r.Refused[0]
	r.Refused = short
}
