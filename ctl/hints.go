package ctl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/api"
)

// guess is a command that a user may have meant.
type guess struct {
	cmd  *cobra.Command
	used int // how many of the typed words stand for it; the others are its arguments
}

// noSuchCommand accepts no argument: what cobra left of the line is a sub-command it does not know.
func (f *Factory) noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	e := &UsageError{Code: "unknown_command", Detail: fmt.Sprintf("%s has no command %q", cmd.CommandPath(), args[0])}
	guesses := guessCommands(cmd, args)
	for _, row := range absentCommands {
		if !cmd.HasParent() && slices.Contains(strings.Fields(row.names), args[0]) {
			e.Detail += "; " + row.why
		}
	}
	var names []string
	for _, g := range guesses {
		line := g.cmd.CommandPath()
		if g.used > 0 {
			names = append(names, strings.TrimPrefix(strings.TrimPrefix(line, cmd.CommandPath()+" "), "tidalctl "))
		}
		rest := restOfLine(f.line, args, g.used)
		if len(guesses) == 1 && g.cmd.ValidateArgs(args[g.used:]) == nil && hasFlags(g.cmd, rest) {
			line += quoteWords(rest)
		} else if g.cmd.Short != "" {
			line += "  # " + g.cmd.Short
		}
		e.Try = append(e.Try, line)
	}
	if len(names) > 0 {
		e.Detail += "; did you mean: " + strings.Join(names, ", ")
	}
	if len(guesses) == 0 && cmd.HasParent() {
		e.Try = firstExample(cmd)
	}
	e.Try = append(e.Try, cmd.CommandPath()+" --help")
	return e
}

// absentCommands say why tidalctl lacks commands that other tools have.
var absentCommands = []struct{ names, why string }{
	{"start stop kill up down serve dev shutdown", `a member is the process tidald, which your service manager starts and stops; "tidald dev" starts a cluster to try out`},
	{"defrag compact compaction vacuum gc", "members compact their data automatically"},
	{"exec ssh attach shell", `members run no commands; "tidalctl why MEMBER" shows the state of one`},
}

// firstExample returns the first example in the help of cmd, as a line to try; nil: there is none.
func firstExample(cmd *cobra.Command) []string {
	example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
	if !strings.HasPrefix(example, "tidalctl ") || strings.HasSuffix(example, `\`) {
		return nil
	}
	if !strings.Contains(example, " # ") {
		example += "  # an example"
	}
	return []string{example}
}

// hasFlags reports whether cmd has all flags among the words of a line.
func hasFlags(cmd *cobra.Command, line []string) bool {
	for _, word := range line {
		name, _, _ := strings.Cut(word, "=")
		switch {
		case word == "--":
			return true
		case name == "--help" || name == "-h" || len(name) < 2 || name[0] != '-':
		case name[1] == '-':
			if cmd.Flag(name[2:]) == nil {
				return false
			}
		case cmd.Flags().ShorthandLookup(name[1:2]) == nil && cmd.Root().PersistentFlags().ShorthandLookup(name[1:2]) == nil:
			return false
		}
	}
	return true
}

// restOfLine returns the words of line from args[0] on, with their flags, but without the first used of args.
func restOfLine(line, args []string, used int) []string {
	start := slices.Index(line, args[0])
	if start < 0 { // The console parses lines that it does not run.
		return args[used:]
	}
	rest := slices.Clone(line[start:])
	for _, word := range args[:used] {
		if i := slices.Index(rest, word); i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}

// guessCommands returns what the words may stand for, of which the first is no command below cmd. The rules are ordered by how
// much they explain: the right word in another place is a better guess than a word that only looks similar.
func guessCommands(cmd *cobra.Command, args []string) []guess {
	word := strings.ToLower(args[0])
	if found := verbFirst(cmd, args); len(found) > 0 {
		return found
	}
	found := children(cmd, word)
	if len(found) == 0 {
		found = anywhere(cmd, word)
		// Where the word is the name of a command, it is not suggested for others.
		if named := slices.DeleteFunc(slices.Clone(found), func(c *cobra.Command) bool { return child(c.Parent(), word) != c }); len(named) > 0 {
			found = named
		}
	}
	if len(found) == 0 {
		found = belowNamesakes(cmd, word)
	}
	if len(found) == 0 {
		found = similar(cmd, word)
	}
	if word == "help" {
		return nil // Every error suggests --help.
	}
	if len(found) == 0 && !onlyReads(word) {
		found = children(cmd.Root(), word) // "members add" is "join"
	}
	var guesses []guess
	for _, one := range found {
		if one != cmd {
			guesses = append(guesses, descend(guess{one, 1}, args))
		}
	}
	if show := child(cmd, "show"); len(guesses) == 0 && show != nil && show.ValidateArgs(args) == nil {
		return []guess{{show, 0}} // "members us-east"
	}
	// A guess that explains more words makes the others unlikely.
	most := 0
	for _, g := range guesses {
		most = max(most, g.used)
	}
	return slices.DeleteFunc(guesses, func(g guess) bool { return g.used < most })
}

// verbFirst reads words in the order of kubectl, such as "get members" and "delete collection films".
func verbFirst(cmd *cobra.Command, args []string) (found []guess) {
	if len(args) < 2 {
		return nil
	}
	reads := onlyReads(args[0])
	for _, noun := range children(cmd, args[1]) {
		verbs := children(noun, args[0])
		switch list := listOf(noun); {
		case reads && list != nil && (len(args) == 2 || len(verbs) == 0):
			verbs = []*cobra.Command{list}
		case reads && len(verbs) == 0:
			verbs = []*cobra.Command{noun}
		}
		for _, verb := range verbs {
			found = append(found, guess{verb, 2})
		}
	}
	return found
}

// onlyReads reports whether a word is a synonym of "list" or "show".
func onlyReads(word string) bool {
	return slices.Contains(synonyms[0], word) || slices.Contains(synonyms[1], word)
}

// anywhere returns the commands at any depth below cmd that a word stands for.
func anywhere(cmd *cobra.Command, word string) []*cobra.Command {
	found := children(cmd, word)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() || sub.Name() == "help" {
			found = append(found, anywhere(sub, word)...)
		}
	}
	return found
}

// belowNamesakes returns the commands that a word stands for below the nouns which other tools call by the name of cmd. For
// example, the "config" of kubectl is "context".
func belowNamesakes(cmd *cobra.Command, word string) (found []*cobra.Command) {
	for _, noun := range cmd.Root().Commands() {
		if cmd.Parent() == cmd.Root() && slices.Contains(noun.SuggestFor, cmd.Name()) {
			found = append(found, children(noun, word)...)
		}
	}
	return found
}

// similar returns the commands below cmd of which a word may be a misspelling.
func similar(cmd *cobra.Command, word string) (found []*cobra.Command) {
	for _, name := range nearest(word, subcommands(cmd)) {
		found = append(found, child(cmd, name))
	}
	return found
}

// nearest is api.Nearest, except that a short word must keep its first letter: two edits turn it into almost any other short word.
func nearest(word string, names []string) []string {
	return slices.DeleteFunc(api.Nearest(word, names), func(name string) bool {
		return len(word) < 2 || len(word) <= 4 && name[0] != word[0] && !strings.Contains(name, word)
	})
}

// descend follows the next words into the sub-commands of a guess.
func descend(g guess, args []string) guess {
	for g.used < len(args) {
		next := children(g.cmd, args[g.used])
		if len(next) == 0 {
			next = similar(g.cmd, args[g.used])
		}
		if len(next) != 1 {
			break
		}
		g = guess{next[0], g.used + 1}
	}
	return g
}

// usageArgs turns cobra's complaint about the number of arguments into a usage error.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		if e, ok := errors.AsType[*UsageError](err); ok {
			return e
		}
		detail := err.Error()
		if strings.HasPrefix(detail, "unknown command ") { // cobra takes it for one
			detail = fmt.Sprintf("%s takes no arguments; got %q", cmd.CommandPath(), args[0])
		}
		if strings.HasPrefix(detail, "accepts ") || strings.HasPrefix(detail, "requires ") { // it counts; what is wanted has a name
			detail = fmt.Sprintf("expected %s; got %d arguments", strings.TrimSuffix(cmd.UseLine(), " [flags]"), len(args))
		}
		if len(args) > 0 {
			detail += detachedValue(cmd, args[len(args)-1])
		}
		return &UsageError{Code: "bad_argument", Detail: detail, Try: append(insteadOf(cmd, args), cmd.CommandPath()+" --help")}
	}
}

// insteadOf returns command lines for a command that has refused its arguments.
func insteadOf(cmd *cobra.Command, args []string) []string {
	if !cmd.HasParent() {
		return nil
	}
	list, show := child(cmd.Parent(), "list"), child(cmd.Parent(), "show")
	switch {
	case len(args) == 0 && list != nil && list != cmd && cmd.Parent().HasParent(): // The list has the missing name.
		return []string{list.CommandPath()}
	case len(args) == 1 && cmd == list && show != nil && show != cmd:
		return []string{show.CommandPath() + quoteWords(args)}
	}
	return firstExample(cmd)
}
