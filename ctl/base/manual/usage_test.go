package manual

import (
	"testing"

	"github.com/spf13/cobra"
)

func TestUsageText_ListsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	root := &cobra.Command{Use: "tool"}
	root.PersistentFlags().BoolP("verbose", "v", false, "log requests")

	cmd := &cobra.Command{Use: "copy", Run: func(*cobra.Command, []string) {}}
	cmd.Flags().Bool("wait", true, "wait for the result")
	cmd.Flags().String("to", "", "the target `URL`")
	root.AddCommand(cmd)

	const want = `Usage:
  tool copy [flags]

Flags:
      --to URL   the target URL
      --wait     wait for the result (default true)

Global Flags:
  -v, --verbose   log requests
`
	if got := UsageText(cmd); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
