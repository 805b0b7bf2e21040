package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/tui"
)

// NewReportCmd returns the "tidalctl report" command.
func NewReportCmd(f *kit.Factory) *cobra.Command {
	f.Prints("report", "The diagnostic file written by report.", reportAnswer{})
	var file string
	cmd := &cobra.Command{
		Use:   "report",
		Short: "Save a diagnostic report to attach to a support ticket",
		Long: `Save a diagnostic report (a support bundle) that covers the cluster's last few
minutes in a single file. Open it with "tidalctl top --replay FILE".

The report contains the status, five minutes of charts, the "doctor" findings,
events, operations, requests, the tail of each member's log, versions, and the
collection and change feed settings. It does not contain keys, items, user ids,
query text or client addresses. It does contain member names and addresses,
request ids, and the names of collections, change feeds and keys.

Only one member needs to respond. Anything that could not be collected is
listed in the output and in the file. Collecting the logs requires a key with
the operate role.`,
		Example: `  tidalctl report
  tidalctl report --out ticket-4711.ndjson
  tidalctl report --out -`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runReport(cmd.Context(), f, file) },
	}
	cmd.Flags().StringVar(&file, "out", "", "write to this new `FILE` instead of tidal-report-TIME.ndjson; - is standard output")
	kit.FlagFiles(cmd, "out")
	return cmd
}

// reportAnswer is what report prints.
type reportAnswer struct {
	File    string   `json:"file"`
	Bytes   int64    `json:"bytes"`
	Missing []string `json:"missing"` // the parts that could not be read, each with the reason
}

// Incomplete implements kit.Partial.
func (a reportAnswer) Incomplete() []string { return a.Missing }

func runReport(ctx context.Context, f *kit.Factory, file string) error {
	const notWritten = "no report was written"
	if file == "" {
		file = "tidal-report-" + time.Now().UTC().Format("20060102T150405.000Z") + ".ndjson"
	}
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notWritten, err)
	}
	found, err := gather(ctx, f, c)
	if err != nil {
		return ctl.Failed(notWritten, err)
	}
	_, token, _ := f.Target() // Connect has returned its error.
	r := redactor{secrets: []string{token, f.Env("AWS_SECRET_ACCESS_KEY"), f.Env("AWS_SESSION_TOKEN")}}
	if err := r.apply(&found); err != nil {
		return ctl.Failed(notWritten, err)
	}
	if file == iostreams.Standard {
		if _, err := found.recording().WriteTo(f.IO.Out); err != nil {
			return ctl.Failed(notWritten, err)
		}
		f.Incomplete(found.Missing...)
		return nil
	}
	size, err := writeReport(file, found.recording())
	if errors.Is(err, os.ErrExist) {
		return kit.BadArgument("--out " + file + ": the file exists; choose a new name")
	} else if err != nil {
		return ctl.Failed(notWritten, err)
	}
	answer := reportAnswer{file, size, append([]string{}, found.Missing...)}
	return f.Finish(output.Document{Kind: "report", Value: answer, Names: []string{file}, View: func(bool) output.View {
		return output.View{Headline: fmt.Sprintf("wrote %s (%s)", file, words.Bytes(size)), Notes: []string{"to open it: tidalctl top --replay " + words.Quote(file)}}
	}})
}

// writeReport writes a new file that no other user may read, and returns its size. It leaves no partial file.
func writeReport(path string, rec tui.Recording) (size int64, err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, fmt.Errorf("%w; without a writable directory, use --out -", err)
	}
	size, err = rec.WriteTo(file)
	err = errors.Join(err, file.Close())
	if err != nil {
		_ = os.Remove(path) // The first error is the one to report.
	}
	return size, err
}
