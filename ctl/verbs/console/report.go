package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/iostreams"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/words"
)

// NewReportCmd makes "tidalctl report".
func NewReportCmd(f *kit.Factory) *cobra.Command {
	f.Prints("report", "The file that was written for a ticket: report.", reportAnswer{})
	var file string
	cmd := &cobra.Command{
		Use:   "report",
		Short: "Write the last minutes of the cluster to a file, for a ticket",
		Long: `Write the last minutes of the cluster to one file, for a ticket. "tidalctl top
--replay FILE" opens it.

The file has the status, the charts of the last five minutes, the findings of
"doctor", events, operations, requests, the end of each member's log, versions,
and the settings of collections and change feeds. It has no keys, items, ids of
users, query texts or addresses of clients. It does have the names and
addresses of members, the names of collections, change feeds and keys, and
request ids.

One member that responds is enough. The command and the file name what is
missing. The logs need a key with the role operate.`,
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
