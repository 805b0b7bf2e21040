package kit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// OverrideFlag adds an --override flag that accepts only the given checks.
func OverrideFlag(cmd *cobra.Command, override *[]string, checks ...string) {
	cmd.Flags().StringArrayVar(override, "override", nil, "continue even if this `check` fails: "+strings.Join(checks, ", "))
	FlagWords(cmd, "override", checks...)

	cmd.PreRunE = func(*cobra.Command, []string) error {
		for _, check := range *override {
			if !slices.Contains(checks, check) {
				return BadArgument(fmt.Sprintf("--override is %q; only these checks can be overridden: %s", check, strings.Join(checks, ", ")))
			}
		}
		return nil
	}
}
