package kit

import (
	"cmp"
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// pollInterval is the pause between two looks at an operation.
const pollInterval = 250 * time.Millisecond

// AwaitOperation asks until the operation has ended. Where it runs, or the question failed, look says whether to
// ask on. When ctx ends first, the error is its cause, and the operation as it was last seen.
func AwaitOperation(ctx context.Context, c Cluster, id string, look func(api.Operation, error) bool) (last api.Operation, source client.Source, err error) {
	for {
		op, from, err := c.Operation(ctx, id)
		switch {
		case err == nil && op.State != api.OperationRunning:
			return op, from, nil
		case ctx.Err() != nil:
			return last, source, context.Cause(ctx)
		case err == nil:
			last, source = op, from
		}
		if !look(op, err) {
			return last, source, err
		}
		if err := client.Sleep(ctx, pollInterval); err != nil {
			return last, source, err
		}
	}
}

// OperationDocument returns the document of one operation, as ops show and --no-wait print it.
func OperationDocument(op api.Operation) output.Document {
	return output.Document{Kind: "operation", Value: op, Names: []string{op.Op}, View: func(wide bool) output.View {
		return output.View{Sections: []output.Section{OperationsTable([]api.Operation{op}, wide)}}
	}}
}

// OperationsTable shows operations; if wide, also the name of the API key that asked for each.
func OperationsTable(ops []api.Operation, wide bool) output.Section {
	t := Table("operation", "verb", "target", "state", "member", "started", "finished")
	if wide {
		AddColumns(&t, "key")
	}
	for _, op := range ops {
		finished := "-"
		if op.FinishedAt != nil {
			finished = op.FinishedAt.Format(time.RFC3339)
		}
		state := op.State
		if op.DryRun && state == api.OperationDone {
			state = "dry run"
		}
		row := []string{op.Op, op.Verb, cmp.Or(op.Target, "-"), state, words.Or(op.Member), op.StartedAt.Format(time.RFC3339), finished}
		if wide {
			row = append(row, cmp.Or(op.KeyName, "-"))
		}
		AddRow(&t, row...)
	}
	return t
}
