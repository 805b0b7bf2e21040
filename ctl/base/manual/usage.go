package manual

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// UsageText returns cobra's usage text for cmd, with its flags listed by [FlagUsages].
func UsageText(cmd *cobra.Command) string {
	text := cmd.UsageString()
	for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
		original := strings.TrimRight(flags.FlagUsages(), "\n")
		text = strings.Replace(text, original, FlagUsages(flags), 1)
	}
	return text
}

// FlagUsages lists flags in pflag's layout, without a final newline. It shows a boolean flag as "--yes", where
// pflag shows "--yes[=true|false]" and widens the first column of the whole list to fit.
func FlagUsages(flags *pflag.FlagSet) string {
	listed := pflag.NewFlagSet(flags.Name(), pflag.ContinueOnError)
	listed.SortFlags = flags.SortFlags

	flags.VisitAll(func(flag *pflag.Flag) {
		copied := *flag
		if flag.Value.Type() == "bool" {
			copied.Value = plainValue{flag.Value}
		}
		listed.AddFlag(&copied)
	})

	return strings.TrimRight(listed.FlagUsages(), "\n")
}

// plainValue hides the IsBoolFlag method, by which pflag recognizes a boolean flag.
type plainValue struct{ pflag.Value }
