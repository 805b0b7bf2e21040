package move

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewExportCmd returns the "tidalctl export" command.
func NewExportCmd(f *kit.Factory) *cobra.Command {
	f.Prints("export", "A file that was written: export.", exportAnswer{})
	var collections []string
	var format string
	cmd := &cobra.Command{
		Use:   "export [FILE]",
		Short: "Export collections to an NDJSON or CSV file",
		Long: `Export all collections, or the ones given by --collection, to FILE or standard output.

An NDJSON export is a consistent snapshot of everything: settings, items, signal totals,
embeddings, hidden items and user histories. Load it with "tidalctl import export". A CSV
export contains one collection's items, for use in a spreadsheet. Text that a spreadsheet
would treat as a formula is prefixed with an apostrophe.

FILE is created or replaced only once the export is complete, and is compressed if its name
ends in .gz. The command gives up if the cluster makes no progress for --timeout (2m by default).`,
		Example: `  tidalctl export all.ndjson.gz
  tidalctl export films.csv --collection films
  tidalctl export --collection films | jq -c 'select(.kind == "item")'`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := iostreams.Standard
			if len(args) > 0 {
				path = args[0]
			}
			a := exportAnswer{File: path, Format: cmp.Or(format, formatOfExport(path))}
			switch {
			case a.Format != "ndjson" && a.Format != "csv":
				return kit.BadArgument(fmt.Sprintf("--format is %q; expected ndjson or csv", format))
			case a.Format == "csv" && len(collections) > 1:
				return kit.BadArgument(fmt.Sprintf("--collection is given %d times; a CSV export holds only one collection", len(collections)))
			case a.Format == "csv" && len(collections) == 0:
				collections = []string{api.DefaultCollection}
				f.Note("a CSV export holds only one collection; exporting " + api.DefaultCollection + "; use --collection to choose another")
			case format == "" && slices.Contains([]string{".xlsx", ".xls", ".ods", ".tsv", ".parquet"}, filepath.Ext(strings.ToLower(path))):
				f.Note("despite its name, " + path + " will contain NDJSON; for a table, end the name with .csv")
			}
			if err := a.export(cmd.Context(), f, collections); err != nil {
				return ctl.Failed("the export was not completed", transferError(err))
			}
			if path == iostreams.Standard {
				return nil
			}
			return f.Finish(output.Document{Kind: "export", Value: a, Names: []string{path}, View: func(bool) output.View {
				unit := map[string]string{"csv": "items", "ndjson": "lines"}[a.Format]
				return output.View{Headline: fmt.Sprintf("exported %s %s to %s", words.Count(a.Records), unit, path)}
			}})
		},
	}
	cmd.Flags().StringArrayVar(&collections, "collection", nil, "only this `collection`; may be repeated")
	cmd.Flags().StringVar(&format, "format", "", "ndjson or csv (default: from the file extension, or else ndjson)")
	f.OfferCollections().Complete(cmd, "collection")
	kit.FlagWords(cmd, "format", "ndjson", "csv")
	return cmd
}

func formatOfExport(path string) string {
	if filepath.Ext(strings.TrimSuffix(strings.ToLower(path), ".gz")) == ".csv" {
		return "csv"
	}
	return "ndjson"
}

// exportAnswer is what export prints once it has written a file.
type exportAnswer struct {
	File    string `json:"file"`
	Format  string `json:"format"`  // ndjson or csv
	Records uint64 `json:"records"` // data lines for NDJSON, items for CSV
}

// export writes the file, and counts its records.
func (a *exportAnswer) export(ctx context.Context, f *kit.Factory, collections []string) error {
	meter := f.Meter("exporting", showEvery)
	defer meter.Clear()
	cluster, _, err := transferCluster(ctx, f, meter, "the cluster")
	if err != nil {
		return err
	}
	source := &transfer.Source{Cluster: cluster, Collections: collections}
	export, unit := source.Export, "lines"
	if a.Format == "csv" {
		export, unit = source.ExportCSV, "items"
	}
	count := func(n uint64) { meter.Update(kit.Work{Unit: unit, Done: n}) }
	write := func(w io.Writer) (err error) {
		a.Records, err = export(ctx, w, count)
		return err
	}
	if a.File != iostreams.Standard {
		return transfer.WriteFile(a.File, write)
	}
	if !f.IO.OutTTY {
		return write(f.IO.Out)
	}
	count = func(uint64) {}
	if a.Format == "csv" { // CSV cannot escape terminal control characters.
		return kit.BadArgument("CSV is not written to a terminal; specify a file or use a pipe", "tidalctl export items.csv")
	}
	return write(output.JSONLines(f.IO.Out))
}
