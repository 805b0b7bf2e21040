package main

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/daemon/config"
)

func configurationPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// A command with a section of its own has its flags there. The flags of the others may be anywhere on the page.
func TestDocument_HasEveryFlag(t *testing.T) {
	page := configurationPage(t)
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		text := page
		if _, section, ok := strings.Cut(page, "\n### "+cmd.CommandPath()+"\n"); ok {
			text, _, _ = strings.Cut(section, "\n#")
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !strings.Contains(text, "`--"+f.Name+"`") {
				t.Errorf("docs/configuration.md lacks --%s of %s", f.Name, cmd.CommandPath())
			}
		})
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(newRoot())
}

func TestDocument_HasEveryVariable(t *testing.T) {
	page := configurationPage(t)
	read := 0
	_, err := config.Load(config.Flags{}, func(name string) string {
		read++
		if !strings.Contains(page, "`"+name+"`") {
			t.Errorf("docs/configuration.md lacks %s", name)
		}
		return ""
	})
	if err != nil || read == 0 {
		t.Errorf("Load read %d variables and returned %v", read, err)
	}
}
