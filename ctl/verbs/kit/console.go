package kit

import (
	"context"

	"github.com/tidaldb/tidal/runbooks"
)

// The keys of the values with which the console observes a command that it has started.
type (
	askedKey struct{}
	drillKey struct{}
)

// WithAsked returns a context for a dry run, in which WouldAsk stores its name in asked.
func WithAsked(ctx context.Context, asked *string) context.Context {
	return context.WithValue(ctx, askedKey{}, asked)
}

// WouldAsk tells the console, if it runs this dry run, which name must be typed to confirm the command. Empty means none.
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

// DoDrill runs a drill, and lets the console watch it if that has started the command.
func DoDrill(ctx context.Context, run *runbooks.Run) runbooks.Report {
	if do, ok := ctx.Value(drillKey{}).(DrillRunner); ok {
		return do(ctx, run)
	}
	return run.Do(ctx)
}
