// Package manual turns a tree of cobra commands into manual pages with the text of their help.
//
// Both programs link it, so it imports nothing but cobra. The generator of cobra itself would add a Markdown parser to
// them, and would fill the lines of the help, whose breaks and columns are set by hand.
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

// Page is one page of the manual, section 1.
type Page struct {
	File string // "tidalctl-members.1"
	Text string // roff with the man macros
}

// Section is a titled text whose line breaks are kept.
type Section struct{ Title, Text string }

// Options has the parts of a manual that the commands do not contain.
type Options struct {
	Version  string
	Sections []Section // They end the page of the root command.
	// RootHas completes the reference to the root's page on the other pages: "tidald(1), for exit status".
	RootHas string
	// Note returns a line below the description of a command, or "". It may be nil.
	Note func(*cobra.Command) string
}

// Pages returns one page for root and one for each command below it, which includes its sub-commands.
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

// Description returns the long text of a command, or else its short one as a sentence.
func Description(cmd *cobra.Command) string { return cmp.Or(cmd.Long, cmd.Short+".") }

// Usage returns the placeholder for the value of a flag, which may be empty, and its meaning with the default.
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
	note func(*cobra.Command) string // nil: no command has a note
}

func (m *man) line(format string, args ...any) {
	fmt.Fprintf(&m.b, format+"\n", args...)
}

func (m *man) section(title string)    { m.line(".SH %s", quote(title)) }
func (m *man) subsection(title string) { m.line(".SS %s", quote(title)) }

// command writes what the help of one command says, each part under a head.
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

// commands lists what is below the root.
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

// verbatim shows text with its line breaks and columns.
func (m *man) verbatim(text string) {
	m.line(".nf")
	for line := range strings.Lines(strings.Trim(text, "\n") + "\n") {
		m.line("%s", roff(strings.TrimSuffix(line, "\n")))
	}
	m.line(".fi")
}

// roff escapes a line: what it shows can be pasted, and nothing in it is a request.
func roff(s string) string {
	s = strings.NewReplacer(`\`, `\e`, `-`, `\-`, "`", `\(ga`, `'`, `\(aq`, `^`, `\(ha`, `~`, `\(ti`).Replace(s)
	if s == "" || strings.HasPrefix(s, ".") {
		return `\&` + s
	}
	return s
}

// quote makes one argument of a request.
func quote(s string) string { return `"` + strings.ReplaceAll(roff(s), `"`, `\(dq`) + `"` }

func lowerFirst(s string) string { return strings.ToLower(s[:1]) + s[1:] }
