package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/manual"
)

// newDocs returns the commands for packagers, which the help does not list.
func newDocs() *cobra.Command {
	var dir string
	man := &cobra.Command{
		Use: "man --dir DIR", Short: "Generate the man pages", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				return usage(errors.New("--dir is missing; for example: tidald docs man --dir man"))
			}
			return manual.Write(dir, manual.Pages(cmd.Root(), manual.Options{
				Version:  cmd.Root().Version,
				RootHas:  "exit status and files",
				Sections: []manual.Section{{Title: "EXIT STATUS", Text: exitStatus}, {Title: "FILES", Text: files}, {Title: "SEE ALSO", Text: "tidalctl(1)"}},
			}))
		},
	}
	man.Flags().StringVar(&dir, "dir", "", "`directory` to write the pages to (required)")
	parent := group("docs", "Generate documentation for packaging")
	parent.Hidden = true
	parent.AddCommand(man)
	return parent
}

const exitStatus = `0   The command succeeded.
1   The command failed.
5   The requested data was not found.
12  The data is corrupt (wal verify, inspect).
64  The command line is invalid.
78  The configuration, an address, a key or the data directory must be corrected.`

const files = `The packaged service uses these paths:

/etc/tidal/tidal.yaml        the topology file
/etc/tidal/tidald.env        optional environment variables, such as TIDAL_NAME
/var/lib/tidal               the data directory
/usr/share/tidal/tidal.yaml  an example topology file`
