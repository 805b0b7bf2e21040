package move

import (
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// NewImportCmd makes "tidalctl import".
func NewImportCmd(f *kit.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Load items, signals or embeddings from a file",
		Long: `Load a file into a collection: CSV, TSV, JSON or NDJSON, also with gzip, or "-" for
standard input. Columns are found by their usual names. The command shows what it has
understood before it writes, and --dry-run stops there.`,
		Example:     "  tidalctl import items movies.csv --collection movies\n  tidalctl import signals ratings.csv --collection movies",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(importCommands(f)...)
	cmd.AddCommand(newImportExportCmd(f))
	return ctl.VerbsTakeFile(cmd)
}
