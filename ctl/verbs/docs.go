package verbs

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/manual"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// newDocsCmd makes what packagers need; the help does not list it.
func newDocsCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "docs",
		Short:   "Generate documentation files for packaging",
		Example: "  tidalctl docs man --dir man",
		Hidden:  true,
	}, newManCmd(f))
}

func newManCmd(f *kit.Factory) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "man --dir DIR",
		Short: "Generate the man pages",
		Long: `Write tidalctl's man pages to a directory, creating it if necessary. They contain the
same text as the built-in help.`,
		Example:     "  tidalctl docs man --dir man",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				return kit.BadArgument("--dir is missing", "tidalctl docs man --dir man")
			}
			pages := ctl.ManPages(cmd.Root(), f.Build.Version)
			if err := manual.Write(dir, pages); err != nil {
				return ctl.Failed("the manual was not written", err)
			}
			fmt.Fprintf(f.IO.Notes, "wrote %d pages to %s\n", len(pages), dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "the `directory` for the pages (required)")
	if err := cmd.MarkFlagDirname("dir"); err != nil {
		panic(err) // the flag was defined just above
	}
	return cmd
}
