package kit

import (
	"context"

	"github.com/tidaldb/tidal/runbooks"
)

// Context keys through which the console observes a command that it started.
type (
	askedKey struct{}
	drillKey struct{}
)

// WithAsked returns a dry-run context in which WouldAsk stores its argument in *asked.
func WithAsked(ctx context.Context, asked *string) context.Context {
	return context.WithValue(ctx, askedKey{}, asked)
}

// WouldAsk records the name that the user must type to confirm the command, so that the console can prompt
// for it after the dry run. An empty name means that none is needed. Outside the console it does nothing.
func WouldAsk(ctx context.Context, name string) {
	if asked, ok := ctx.Value(askedKey{}).(*string); ok {
		*asked = name
	}
}

// DrillRunner runs a drill, as runbooks.Run.Do does.
type DrillRunner func(context.Context, *runbooks.Run) runbooks.Report

// WithDrillRunner returns a context in which DoDrill calls do.
func WithDrillRunner(ctx context.Context, do DrillRunner) context.Context {
	return context.WithValue(ctx, drillKey{}, do)
}

// DoDrill runs a drill. If the console started the command, the drill goes through the console's DrillRunner
// so that it can show progress.
func DoDrill(ctx context.Context, run *runbooks.Run) runbooks.Report {
	if do, ok := ctx.Value(drillKey{}).(DrillRunner); ok {
		return do(ctx, run)
	}
	return run.Do(ctx)
}
