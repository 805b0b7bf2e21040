package verbs

import (
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
)

// importCommands returns the commands that import a table.
func importCommands(*ctl.Factory) []*cobra.Command { return nil }
