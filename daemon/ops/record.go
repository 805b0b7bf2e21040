package ops

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/journal"
)

// record journals the start of an operation, attributed to the API key in ctx. Call the returned function to
// journal its outcome.
func (o *shared) record(ctx context.Context, f journal.OperationStarted) (ended func(error)) {
	keyName := auth.KeyName(ctx)
	began := o.opts.Now()
	o.opts.Journal.AddFor(keyName, f)

	return func(err error) {
		outcome := journal.OperationEnded{Op: f.Op, Verb: f.Verb, Name: f.Name, State: api.OperationDone}
		outcome.DurationMS = max(0, o.opts.Now().Sub(began).Milliseconds())
		if err != nil {
			problem := api.ProblemOf(err)
			outcome.State = stateAfter(problem)
			outcome.Code = string(problem.Code)
			outcome.Detail = journal.Detail(problem.Detail)
		}
		o.opts.Journal.AddFor(keyName, outcome)
	}
}

// stateAfter returns the final state for an operation that returned the error p.
func stateAfter(p *api.Problem) string {
	if p.Effect == api.EffectUnknown {
		return api.OperationUnknown
	}
	return api.OperationFailed
}
