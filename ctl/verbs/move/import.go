package move

import (
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// NewImportCmd returns the "tidalctl import" command.
func NewImportCmd(f *kit.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Load items, signals or embeddings from a file",
		Long: `Bulk-load a CSV, TSV, JSON or NDJSON file into a collection. The file may be gzipped, and "-"
reads standard input. Columns are detected by name. The command previews how it has interpreted
the file before it writes anything, and --dry-run stops after the preview.`,
		Example:     "  tidalctl import items movies.csv --collection movies\n  tidalctl import signals ratings.csv --collection movies",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(importCommands(f)...)
	cmd.AddCommand(newImportExportCmd(f))
	return ctl.VerbsTakeFile(cmd)
}
