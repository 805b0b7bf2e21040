package ctl

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// frontCommands lists the commands that tidalctl shows when it is run without arguments. The page must fit a
// 24-line terminal.
var frontCommands = []struct {
	title string
	paths []string
}{
	{"Watch and operate:", []string{"top", "status", "join", "promote", "members remove", "reseed", "reconcile", "partition", "heal", "drill run"}},
	{"Other common commands:", []string{"doctor", "events", "init", "backup", "import"}},
}

// frontPage returns what tidalctl prints without arguments.
func frontPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(root.Short + `. To try it, start one with "tidald dev".` + "\n")

	for _, section := range frontCommands {
		b.WriteString("\n" + section.title + "\n")
		for _, path := range section.paths {
			if cmd, rest, err := root.Find(strings.Fields(path)); err == nil && len(rest) == 0 {
				fmt.Fprintf(&b, "  %-14s  %s\n", path, cmd.Short)
			}
		}
	}

	b.WriteString(`
"tidalctl --help" lists all commands, and "tidalctl help contexts" shows how to
connect to your cluster. Each command has its own --help.
`)
	return b.String()
}

const sameAsKey = "same-as"

// ListedWith omits the top-level command cmd from the help's command list, and mentions it next to the
// equivalent command name instead. cmd keeps its own help, completion and manual page.
func ListedWith(name string, cmd *cobra.Command) *cobra.Command {
	cmd.Annotations[sameAsKey] = name
	return cmd
}

// withoutDuplicates removes the commands marked by ListedWith from the root's usage text.
func withoutDuplicates(root *cobra.Command, usage string) string {
	for _, cmd := range root.Commands() {
		other := cmd.Annotations[sameAsKey]
		if other == "" {
			continue
		}

		entry := func(name string) *regexp.Regexp { return regexp.MustCompile(`(?m)^  ` + name + ` .*$`) }
		also := strings.Join(append([]string{cmd.Name()}, subcommands(cmd)...), " ")
		usage = strings.Replace(usage, entry(cmd.Name()).FindString(usage)+"\n", "", 1)
		usage = entry(other).ReplaceAllString(usage, `$0 (also "`+also+`")`)
	}
	return usage
}
