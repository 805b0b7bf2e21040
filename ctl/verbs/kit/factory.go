package kit

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
)

// Factory extends ctl.Factory with the state shared by all commands in one command tree.
type Factory struct {
	*ctl.Factory

	// Tree builds the command tree. The console and drills use it to run command lines.
	Tree ctl.Verbs
	// Schemas holds the output schemas declared with Prints, keyed by document kind.
	Schemas map[string]Schema

	hosts *hostaccess.Hosts // created by the first call of Hosts
}

// Schema describes a kind of document.
type Schema struct {
	Means string // one sentence, which ends with the commands that print the kind
	Value any    // a value of its Go type
}

// NewFactory wraps f for use by the commands that tree builds.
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
	return &Factory{Factory: f.Factory.InContext(name), Tree: f.Tree, Schemas: f.Schemas}
}

// Connect returns a client whose reads time out after --timeout, or after the client's default. It does not
// dial.
func (f *Factory) Connect() (*client.Client, error) { return f.Client(f.Timeout(0)) }

// Within returns a context that expires after --timeout, or after limit if the flag is not set. Zero means no
// timeout.
func (f *Factory) Within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if f.Timeout(limit) == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, f.Timeout(limit))
}
