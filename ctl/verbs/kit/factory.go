package kit

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
)

// Factory is what a command is made with: a ctl.Factory, and what the commands of one tree share.
type Factory struct {
	*ctl.Factory

	// Tree makes all commands. The console and the drills run command lines with it.
	Tree ctl.Verbs
	// Schemas has the kinds of documents that the commands have declared with Prints, by kind.
	Schemas map[string]Schema
}

// Schema describes a kind of document.
type Schema struct {
	Means string // one sentence, which ends with the commands that print the kind
	Value any    // a value of its Go type
}

// NewFactory returns the factory for the commands that tree makes with f.
func NewFactory(f *ctl.Factory, tree ctl.Verbs) *Factory {
	return &Factory{Factory: f, Tree: tree, Schemas: map[string]Schema{
		"dry-run": {"Dry-run checks, for a command that would fail or has no document of its own for them: --dry-run.", dryRunAnswer{}},
		"error":   {"An error, as one line on stderr: every command with -o json.", ctl.ErrorDocument{}},
	}}
}

// Prints declares a kind of document for "tidalctl schema". A command must not print a kind that was not declared.
func (f *Factory) Prints(kind, means string, value any) { f.Schemas[kind] = Schema{means, value} }

// InContext returns a factory for the cluster of another context.
func (f *Factory) InContext(name string) *Factory {
	return &Factory{f.Factory.InContext(name), f.Tree, f.Schemas}
}

// Connect returns a client whose reads have the time limit of --timeout, or else their default. It does not dial.
func (f *Factory) Connect() (*client.Client, error) { return f.Client(f.Timeout(0)) }

// Within returns a context that ends after --timeout, or else after limit. A limit of 0 is none.
func (f *Factory) Within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if f.Timeout(limit) == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, f.Timeout(limit))
}
