package main

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

func TestHelp_FitsEightyColumns(t *testing.T) {
	wordsOf := func(text string) string {
		return strings.Join(strings.Fields(strings.ReplaceAll(text, "\\\n", "")), " ")
	}

	for commands := []*cobra.Command{newRoot()}; len(commands) > 0; {
		cmd := commands[0]
		commands = append(commands[1:], cmd.Commands()...)

		var help strings.Builder
		cmd.SetOut(&help)
		if err := cmd.Help(); err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(help.String(), "\n") {
			if utf8.RuneCountInString(line) > 80 {
				t.Errorf("%s: this line is too wide:\n%s", cmd.CommandPath(), line)
			}
		}
		for _, part := range []string{cmd.Long, cmd.Example, cmd.UseLine()} {
			if !strings.Contains(wordsOf(help.String()), wordsOf(part)) {
				t.Errorf("%s: the help lacks %q", cmd.CommandPath(), part)
			}
		}
	}
}
