package ctl

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// frontCommand is one row of the front page. Its purpose is shorter than the command's own summary, so that the row
// fits 80 columns.
type frontCommand struct{ path, purpose string }

// onCallTasks lists the commands that tidalctl shows when it is run without arguments. The page must fit a 24-line
// terminal, and a test compares it with docs/operate/operating.md.
var onCallTasks = []struct {
	name     string
	commands []frontCommand
}{
	{"Check", []frontCommand{
		{"status", "Show cluster health and what to do next"},
		{"top", "Watch the cluster in a full-screen dashboard"},
		{"doctor", "List failing checks and suggested fixes"},
	}},
	{"Diagnose", []frontCommand{
		{"why", "Explain what is wrong with a member"},
		{"events", "Show a timeline of outages and changes"},
		{"logs", "Show or follow the members' logs"},
		{"requests", "Show failed and slow requests"},
		{"explain", "Explain an error or check code"},
		{"report", "Save a diagnostic report for a support ticket"},
	}},
	{"Maintain", []frontCommand{
		{"members drain", "Prepare a member for shutdown or maintenance"},
		{"members restart", "Restart one member, or start it if it is stopped"},
		{"rolling restart", "Restart all members, one at a time"},
		{"promote", "Transfer leadership to a member"},
	}},
	{"Repair", []frontCommand{
		{"reseed", "Replace a member's data with a fresh copy"},
		{"members replace", "Replace a member that has lost its data"},
		{"members remove", "Remove a member permanently"},
		{"recover plan", "Plan the recovery from a permanent loss of quorum"},
	}},
	{"Restore", []frontCommand{
		{"backup list", "List the backups in a store"},
		{"backup restore", "Restore a collection, or prepare a cluster restore"},
	}},
}

// frontPage returns what tidalctl prints without arguments.
func frontPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(root.Short + `. To try it, start one with "tidald dev".` + "\n\n")

	for _, task := range onCallTasks {
		label := task.name
		for _, c := range task.commands {
			fmt.Fprintf(&b, "%-8s  %-15s  %s\n", label, c.path, c.purpose)
			label = ""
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
