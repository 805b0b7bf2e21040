package ops

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/journal"
)

// record journals the start of an operation, attributed to the API key in ctx. Call the returned function to
// journal its outcome, with the operation's result and error.
func (o *shared) record(ctx context.Context, f journal.OperationStarted) (ended func(any, error)) {
	keyName := auth.KeyName(ctx)
	began := o.opts.Now()
	o.opts.Journal.AddFor(keyName, f)

	return func(result any, err error) {
		outcome := journal.OperationEnded{Op: f.Op, Verb: f.Verb, Name: f.Name, State: api.OperationDone}
		outcome.DurationMS = max(0, o.opts.Now().Sub(began).Milliseconds())
		outcome.Unchanged = err == nil && hadNothingToDo(result)
		if err != nil {
			problem := api.ProblemOf(err)
			outcome.State = stateAfter(problem)
			outcome.Code = string(problem.Code)
			outcome.Detail = journal.Detail(problem.Detail)
		}
		o.opts.Journal.AddFor(keyName, outcome)
	}
}

// hadNothingToDo reports whether the result of a successful operation shows that it had nothing to do.
func hadNothingToDo(result any) bool {
	switch r := result.(type) {
	case api.Promoted:
		return r.Transfer == nil
	case api.MemberChanged:
		return r.Index == 0
	case api.ShardReset:
		return r.Index == 0
	case api.Healed:
		return r.OK && len(r.Healed) == 0
	case api.Reconciled:
		return r.OpsApplied == 0
	case api.Cleared:
		return len(r.Kept) == 0
	case api.RecoverAnswer:
		return r.Already
	}
	return false
}

// stateAfter returns the final state for an operation that returned the error p.
func stateAfter(p *api.Problem) string {
	if p.Effect == api.EffectUnknown {
		return api.OperationUnknown
	}
	return api.OperationFailed
}
