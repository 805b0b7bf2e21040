package ctl

import (
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/waits"
)

// reportWaits reports cmd's long waits until stop is called, unless its notes are discarded. The flags must
// have been parsed.
func (f *Factory) reportWaits(cmd *cobra.Command) (stop func()) {
	notes := f.IO.Notes
	if !f.ReportWaits || notes == io.Discard {
		return func() {}
	}

	reporter, ctx, stop := waits.Start(cmd.Context(), notes)
	cmd.SetContext(ctx)
	f.IO.Notes = reporter
	return stop
}

// noteSpoken suppresses reports of waits that a message on Err has just explained.
func (f *Factory) noteSpoken() {
	if reporter, ok := f.IO.Notes.(*waits.Reporter); ok {
		reporter.Spoke()
	}
}

// Observed wraps next for use by a cluster client, so that its requests are traced, tracked as waits, and their effects recorded.
func (f *Factory) Observed(next http.RoundTripper) http.RoundTripper {
	return waits.Transport(f.Traced(f.effects.Transport(next)))
}
