package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/manual"
)

// newDocs returns the commands for packagers, which the help does not list.
func newDocs() *cobra.Command {
	var dir string
	man := &cobra.Command{
		Use: "man --dir DIR", Short: "Write the manual pages", Args: noArgs,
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
	man.Flags().StringVar(&dir, "dir", "", "the `directory` for the pages (required)")
	parent := group("docs", "Write the files that packages contain")
	parent.Hidden = true
	parent.AddCommand(man)
	return parent
}

const exitStatus = `0   The command succeeded.
1   The command failed.
5   The data that the command asks for was not found.
12  The data is damaged (wal verify, inspect).
64  The command line is wrong.
78  The configuration, an address, a key or the data directory must be corrected.`

const files = `The service of the packages uses these paths:

/etc/tidal/tidal.yaml        the topology file
/etc/tidal/tidald.env        optional environment variables, such as TIDAL_NAME
/var/lib/tidal               the data directory
/usr/share/tidal/tidal.yaml  an example of a topology file`
