package kit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// OverrideFlag adds an --override flag that accepts only the given checks. It validates the flag in cmd.PreRunE,
// and then calls the hook that was there before. Cobra ignores cmd.PreRun once PreRunE is set.
func OverrideFlag(cmd *cobra.Command, override *[]string, checks ...string) {
	cmd.Flags().StringArrayVar(override, "override", nil, "continue even if this `check` fails: "+strings.Join(checks, ", "))
	FlagWords(cmd, "override", checks...)

	next := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		for _, check := range *override {
			if !slices.Contains(checks, check) {
				return BadArgument(fmt.Sprintf("--override is %q; only these checks can be overridden: %s", check, strings.Join(checks, ", ")))
			}
		}

		if next == nil {
			return nil
		}
		return next(cmd, args)
	}
}
