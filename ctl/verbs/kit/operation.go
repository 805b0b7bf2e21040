package kit

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// pollInterval is how often an operation's state is polled.
const pollInterval = 250 * time.Millisecond

// AwaitOperation polls the operation id until it finishes. Whenever it is still running or a poll fails, look
// decides whether to keep polling. If ctx is cancelled first, AwaitOperation returns the last state it saw
// and the cause.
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

// OperationsTable returns a table of ops. If wide is set, it includes the name of the API key that requested
// each one.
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

// ProgressPhase returns an operation's progress without the byte counts, so it changes only between phases.
func ProgressPhase(p *api.Progress) string {
	if p == nil {
		return ""
	}
	return p.Phase + " " + p.Detail
}

// ProgressLine describes the progress of an operation, such as a reseed. p is nil until the operation reports any.
func ProgressLine(p *api.Progress) string {
	if p == nil {
		return "requested"
	}
	line := fmt.Sprintf("phase %d of %d: %s", p.Step, p.Of, phaseWords(p.Phase))
	if p.Phase == "fetch" && p.Total > 0 {
		line += fmt.Sprintf(", %s of %s", words.Bytes(p.Bytes), words.Bytes(p.Total))
		if p.Rate > 0 {
			line += fmt.Sprintf(", %s/s", words.Bytes(p.Rate))
		}
		if p.ETAMS != nil {
			line += fmt.Sprintf(", %s left", (time.Duration(*p.ETAMS) * time.Millisecond).Round(time.Second))
		}
	}
	if p.Detail != "" {
		line += " (" + p.Detail + ")"
	}
	return line
}

func phaseWords(phase string) string {
	switch phase {
	case "find_source":
		return "find a source"
	case "permit":
		return "wait for the leader's permission"
	}
	return phase
}
