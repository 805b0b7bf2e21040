package ctl

import (
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/waits"
)

// reportWaits makes cmd say what it waits for until stop is called, unless its notes are discarded. The flags must have been parsed.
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

// noteSpoken keeps a wait from being reported that a message on Err has just explained.
func (f *Factory) noteSpoken() {
	if reporter, ok := f.IO.Notes.(*waits.Reporter); ok {
		reporter.Spoke()
	}
}

// Observed returns next as the transport of a client of members: its requests are traced, and count as waits.
func (f *Factory) Observed(next http.RoundTripper) http.RoundTripper {
	return waits.Transport(f.Traced(next))
}
