// Package manual formats the usage text of a cobra command tree, and generates man pages from its help text.
//
// It is linked into both tidald and tidalctl, so it depends only on cobra. Cobra's own generator would pull
// in a Markdown parser, and would reflow help text whose line breaks and columns are laid out by hand.
package manual

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Page is a section 1 man page.
type Page struct {
	File string // "tidalctl-members.1"
	Text string // roff with the man macros
}

// Section is a titled block of preformatted text.
type Section struct{ Title, Text string }

// Options supplies the parts of the manual that do not come from the commands.
type Options struct {
	Version  string
	Sections []Section // appended to the root command's page
	// RootHas describes the root page in the SEE ALSO section of the others, like "exit status" in
	// "tidald(1), for exit status".
	RootHas string
	// Note, if not nil, returns an extra line to print below a command's description, or "".
	Note func(*cobra.Command) string
}

// Pages returns one page for root and one for each top-level command. Subcommands appear on their parent's
// page.
func Pages(root *cobra.Command, o Options) []Page {
	var pages []Page
	for _, cmd := range append([]*cobra.Command{root}, root.Commands()...) {
		if cmd != root && (!cmd.IsAvailableCommand() || cmd.Name() == "help") {
			continue
		}
		m := &man{note: o.Note}
		name := pageName(cmd)
		m.line(`.TH %s 1 "" %s "Tidal"`, quote(strings.ToUpper(name)), quote(root.Name()+" "+o.Version))
		m.section("NAME")
		m.line(`%s \- %s`, roff(name), roff(lowerFirst(cmd.Short)))
		m.command(cmd, m.section)
		if cmd == root {
			m.commands(root)
			for _, s := range o.Sections {
				m.section(s.Title)
				m.verbatim(s.Text)
			}
		} else {
			for _, sub := range cmd.Commands() {
				if sub.IsAvailableCommand() {
					m.section(strings.ToUpper(sub.CommandPath()))
					m.command(sub, m.subsection)
				}
			}
			m.section("SEE ALSO")
			m.line(`\fB%s\fR(1), for %s`, roff(root.Name()), roff(o.RootHas))
		}
		pages = append(pages, Page{File: name + ".1", Text: m.b.String()})
	}
	return pages
}

// Write writes pages into dir, and creates dir if it does not exist.
func Write(dir string, pages []Page) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, p := range pages {
		if err := os.WriteFile(filepath.Join(dir, p.File), []byte(p.Text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Description returns cmd.Long, or cmd.Short as a sentence if there is no long text.
func Description(cmd *cobra.Command) string { return cmp.Or(cmd.Long, cmd.Short+".") }

// Usage returns f's value placeholder, which may be empty, and its help text including the default.
func Usage(f *pflag.Flag) (value, usage string) {
	value, usage = pflag.UnquoteUsage(f)
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return value, usage
}

func pageName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// man writes one page.
type man struct {
	b    strings.Builder
	note func(*cobra.Command) string // may be nil
}

func (m *man) line(format string, args ...any) {
	fmt.Fprintf(&m.b, format+"\n", args...)
}

func (m *man) section(title string)    { m.line(".SH %s", quote(title)) }
func (m *man) subsection(title string) { m.line(".SS %s", quote(title)) }

// command writes cmd's help, calling head to start each part.
func (m *man) command(cmd *cobra.Command, head func(string)) {
	head("SYNOPSIS")
	m.verbatim(cmd.UseLine())
	head("DESCRIPTION")
	m.verbatim(Description(cmd))
	if m.note != nil {
		if note := m.note(cmd); note != "" {
			m.line(".P")
			m.line("%s", roff(note))
		}
	}
	flags := cmd.NonInheritedFlags()
	if flags.HasAvailableFlags() {
		head("OPTIONS")
		flags.VisitAll(m.flag)
	}
	if cmd.Example != "" {
		head("EXAMPLES")
		m.verbatim(cmd.Example)
	}
}

// commands lists the top-level commands.
func (m *man) commands(root *cobra.Command) {
	m.section("COMMANDS")
	for _, cmd := range root.Commands() {
		if cmd.IsAvailableCommand() && cmd.Name() != "help" {
			m.line(".TP")
			m.line(`\fB%s\fR(1)`, roff(pageName(cmd)))
			m.line("%s", roff(cmd.Short))
		}
	}
}

func (m *man) flag(f *pflag.Flag) {
	if f.Hidden {
		return
	}
	m.line(".TP")
	value, usage := Usage(f)
	spec := `\fB` + roff("--"+f.Name) + `\fR`
	if f.Shorthand != "" {
		spec = `\fB` + roff("-"+f.Shorthand) + `\fR, ` + spec
	}
	if value != "" {
		spec += ` \fI` + roff(value) + `\fR`
	}
	m.line("%s", spec)
	m.line("%s", roff(usage))
}

// verbatim writes text, preserving its line breaks and alignment.
func (m *man) verbatim(text string) {
	m.line(".nf")
	for line := range strings.Lines(strings.Trim(text, "\n") + "\n") {
		m.line("%s", roff(strings.TrimSuffix(line, "\n")))
	}
	m.line(".fi")
}

// roff escapes s so that it cannot be taken for a roff request, and so that the rendered text can be pasted
// into a shell.
func roff(s string) string {
	s = strings.NewReplacer(`\`, `\e`, `-`, `\-`, "`", `\(ga`, `'`, `\(aq`, `^`, `\(ha`, `~`, `\(ti`).Replace(s)
	if s == "" || strings.HasPrefix(s, ".") {
		return `\&` + s
	}
	return s
}

// quote quotes s as a single argument to a roff request.
func quote(s string) string { return `"` + strings.ReplaceAll(roff(s), `"`, `\(dq`) + `"` }

func lowerFirst(s string) string { return strings.ToLower(s[:1]) + s[1:] }
