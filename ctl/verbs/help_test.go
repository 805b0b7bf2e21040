package verbs_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

func TestHelp_FitsEightyColumns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// unfold returns the lines of a text as a shell reads them.
	unfold := func(text string) (lines []string) {
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
		return lines
	}
	wordsOf := func(text string) string { return strings.Join(unfold(text), " ") }

	io, _, _ := iostreams.Test()
	walk(ctl.NewRoot(newFactory(t, io, nil), verbs.All), func(path []string, cmd *cobra.Command) {
		_, help, _ := run(t, nil, append(path, "--help")...)
		for line := range strings.SplitSeq(help, "\n") {
			if utf8.RuneCountInString(line) > 80 {
				t.Errorf("%s: this line is too wide:\n%s", cmd.CommandPath(), line)
			}
		}

		if !strings.Contains(wordsOf(help), wordsOf(cmd.Long)) {
			t.Errorf("%s: wrapping has changed the text:\n%s", cmd.CommandPath(), help)
		}
		for _, example := range unfold(cmd.Example) {
			if !slices.Contains(unfold(help), example) {
				t.Errorf("%s: this example cannot be pasted: %s", cmd.CommandPath(), example)
			}
		}
	})
}

func TestHelp_OfDrillRunFitsTwoScreens(t *testing.T) {
	t.Parallel()
	if exit, help, _ := run(t, nil, "drill", "run", "--help"); exit != 0 || strings.Count(help, "\n") > 2*24 {
		t.Errorf("exit %d, with %d lines:\n%s", exit, strings.Count(help, "\n"), help)
	}
}
