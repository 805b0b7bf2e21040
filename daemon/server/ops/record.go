package ops

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// outcome is what a successful operation returns.
type outcome struct {
	result any // the response to the client
	// unchanged is set if the operation had no effect. The operation reports this itself, because its result need not show
	// it: some effects leave no log entry. It is ignored in a dry run.
	unchanged bool
}

// record journals the start of an operation, attributed to the API key in ctx. Call the returned function to
// journal its end, with the operation's outcome and error.
func (o *shared) record(ctx context.Context, f journal.OperationStarted) (ended func(outcome, error)) {
	keyName := auth.KeyName(ctx)
	began := o.opts.Now()
	o.opts.Journal.AddFor(keyName, f)

	return func(out outcome, err error) {
		event := journal.OperationEnded{Op: f.Op, Verb: f.Verb, Name: f.Name, State: api.OperationDone}
		event.DurationMS = max(0, o.opts.Now().Sub(began).Milliseconds())
		event.Unchanged = err == nil && out.unchanged
		if err != nil {
			problem := api.ProblemOf(err)
			event.State = stateAfter(problem)
			event.Code = string(problem.Code)
			event.Detail = journal.Detail(problem.Detail)
		}
		o.opts.Journal.AddFor(keyName, event)
	}
}

// stateAfter returns the final state for an operation that returned the error p.
func stateAfter(p *api.Problem) string {
	if p.Effect == api.EffectUnknown {
		return api.OperationUnknown
	}
	return api.OperationFailed
}
