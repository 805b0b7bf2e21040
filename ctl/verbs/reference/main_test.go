package main

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPage_IsCurrent(t *testing.T) {
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != render(newRoot()) {
		t.Error("docs/reference/tidalctl.md differs from the help texts: run go generate ./ctl/verbs/reference")
	}
}

func TestRender_ShowsSubcommandsAndEscapesText(t *testing.T) {
	run := func(*cobra.Command, []string) {}
	list := &cobra.Command{Use: "list", Long: "Lists <all>.\n\n  a  b", Example: "  tidalctl members list", Run: run}
	list.Flags().StringP("role", "r", "voter", "the `role`: voter|learner")
	members := &cobra.Command{Use: "members", Short: "Show members"}
	members.AddCommand(list, &cobra.Command{Use: "secret", Hidden: true, Run: run})
	root := &cobra.Command{Use: "tidalctl"}
	root.AddCommand(members)

	got := render(root)
	for _, want := range []string{
		"| [members](#tidalctl-members) | Show members |\n",
		"\n### tidalctl members list\n",
		"\nLists \\<all>.\n\n      a  b\n",
		"| `-r, --role role` | the role: voter\\|learner (default voter) |\n",
		"```\ntidalctl members list\n```\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "secret") {
		t.Errorf("the page shows a hidden command:\n%s", got)
	}
}
