package move

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newImportExportCmd(f *kit.Factory) *cobra.Command {
	var o transferFlags
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Load a file written by \"tidalctl export\"",
		Long: `Load a file written by "tidalctl export". The file may be gzipped, and "-" reads standard
input. The whole file is validated first, so a truncated file changes nothing. Collections are
created with their exported settings. If one already contains data, you must pass --merge.

The cluster records the import's progress together with the data. Running the same command
again resumes an interrupted import, and does nothing after a complete one.`,
		Example:           "  tidalctl import export all.ndjson.gz\n  tidalctl -c old export | tidalctl -c new import export -",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.MayChange(); err != nil {
				return ctl.Failed("the import was not started", err)
			}
			var outcome error
			err := withExport(cmd.Context(), f, args[0], o, func(job transferJob) {
				outcome = job.run(cmd.Context(), f, o.yes, "the import")
			})
			if err != nil {
				return ctl.Failed("the import was not started", err)
			}
			return outcome
		},
	}
	o.addTo(cmd)
	return f.WithPreview(cmd, func(ctx context.Context, args []string) (checks []api.Check, err error) {
		err = withExport(ctx, f, args[0], o, func(job transferJob) {
			checks = job.preview(kit.Passed("whole_file", "the export is complete, with %s lines", words.Count(job.lines)), "the import")
		})
		return checks, err
	})
}

// withExport validates the export at path against the cluster, and calls use while the file is still open.
func withExport(ctx context.Context, f *kit.Factory, path string, o transferFlags, use func(job transferJob)) error {
	if err := o.check(); err != nil {
		return err
	}

	job := transferJob{target: f, meter: f.Meter("importing", showEvery)}
	target, _, err := transferCluster(ctx, f, job.meter, "the cluster")
	if err != nil {
		return err
	}
	file, err := openTwice(ctx, f, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	in, lines, err := transfer.ReadExport(ctx, file)
	if err != nil {
		return transferError(err)
	}
	job.collections, job.lines = in.Collections(), lines
	job.plan, err = transfer.NewPlan(ctx, target, in, o.Options)
	if err != nil {
		return transferError(err)
	}
	use(job)
	return nil
}

// openTwice opens path so that it can be read twice. Standard input and pipes are spooled to a temporary
// file.
func openTwice(ctx context.Context, f *kit.Factory, path string) (io.ReadSeekCloser, error) {
	input, err := f.IO.Open(path)
	if err != nil {
		return nil, err
	}
	if _, isRegular := input.Size(); isRegular {
		return input.File, nil
	}
	defer input.Close()

	from := input.Reader
	if !input.Typed { // Do not print wait messages while the user is typing.
		from = waits.Reader(ctx, from, moreInput)
	}
	spool, err := transfer.NewSpool()
	if err != nil {
		return nil, err
	}
	copied := make(chan error, 1)
	go func() { // runs until EOF or process exit
		_, err := io.Copy(spool, from)
		copied <- err
	}()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = spool.Close()
		return nil, fmt.Errorf("copy the input to a temporary file: %w", err)
	}
	return spool, nil
}
