package ctl

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/manual"
)

// ManPage is one page of the manual, section 1.
type ManPage = manual.Page

// ManPages makes the manual pages of tidalctl. The page of the root has every help topic.
func ManPages(root *cobra.Command, version string) []ManPage {
	o := manual.Options{Version: version, RootHas: "global options, exit status and environment", Note: impactNote}
	for _, t := range topics() {
		o.Sections = append(o.Sections, manual.Section{Title: manTitle(t), Text: t.text()})
	}
	return manual.Pages(root, o)
}

func impactNote(cmd *cobra.Command) string {
	if i, ok := ImpactOf(cmd); ok && cmd.Runnable() && !cmd.HasSubCommands() {
		if flag := ChangingFlag(cmd); flag != "" {
			return "Impact: read; change with --" + flag
		}
		return "Impact: " + string(i)
	}
	return ""
}

// manTitle is the head of a topic's section; two of them have a name that every manual knows.
func manTitle(t topic) string {
	if t.name == "exit-codes" {
		return "EXIT STATUS"
	}
	return strings.ToUpper(t.name)
}
