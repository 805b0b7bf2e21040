package ctl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
)

// guess is a command that a user may have meant.
type guess struct {
	cmd  *cobra.Command
	used int // how many of the typed words stand for it; the others are its arguments
}

// noSuchCommand rejects any positional argument as an unknown subcommand, and suggests alternatives.
func (f *Factory) noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}

	e := &cmderr.UsageError{Code: "unknown_command", Detail: fmt.Sprintf("%s has no command %q", cmd.CommandPath(), args[0])}
	guesses := guessCommands(cmd, args)

	// A noun after the verb, as in "restart faults", is stronger evidence than the verb alone.
	explained := slices.ContainsFunc(guesses, func(g guess) bool { return g.used > 1 })
	absent, isAbsent := absentCommand(cmd, args[0])
	if isAbsent && !explained {
		e.Detail += "; " + absent.why
		guesses = absent.guesses(cmd.Root(), args)
	}

	var names []string
	for _, g := range guesses {
		if g.used > 0 {
			names = append(names, strings.TrimPrefix(strings.TrimPrefix(g.cmd.CommandPath(), cmd.CommandPath()+" "), "tidalctl "))
		}

		// With a single guess, the line can be copied. Otherwise the user must be able to tell the guesses apart.
		line, complete := withArguments(g.cmd, args[g.used:], restOfLine(f.line, args, g.used))
		if certain := len(guesses) == 1 && complete && (!isAbsent || explained); !certain && g.cmd.Short != "" {
			line += "  # " + g.cmd.Short
		}
		e.Try = append(e.Try, line)
	}

	if len(names) > 0 {
		e.Detail += "; did you mean: " + strings.Join(names, ", ")
	}
	if len(guesses) == 0 && cmd.HasParent() && !isAbsent {
		e.Try = harmlessExample(cmd)
	}
	e.Try = append(e.Try, cmd.CommandPath()+" --help")
	return e
}

// withArguments returns a command line for cmd that reuses what the user typed. args holds the positional
// arguments, and rest holds them together with the flags. If cmd would not accept them, it returns the bare
// command and complete is false.
func withArguments(cmd *cobra.Command, args, rest []string) (line string, complete bool) {
	if !hasFlags(cmd, rest) {
		return cmd.CommandPath(), false
	}

	if flag := cmd.Annotations[argumentFlagKey]; flag != "" && len(args) == 1 && slices.Contains(rest, args[0]) {
		line = cmd.CommandPath() + quoteWords(slices.Insert(slices.Clone(rest), slices.Index(rest, args[0]), "--"+flag))
		required := cmd.Annotations[requiredFlagKey]
		if name, _, _ := strings.Cut(required, " "); required != "" && !strings.Contains(line, " "+name) {
			line += " " + required
		}
		return line, true
	}

	if cmd.ValidateArgs(args) == nil {
		return cmd.CommandPath() + quoteWords(rest), true
	}
	return cmd.CommandPath(), false
}

const (
	argumentFlagKey  = "argument-flag"
	requiredFlagKey  = "required-flag"
	verbsTakeFileKey = "verbs-take-file"
)

// VerbsTakeFile marks noun so that a file name directly after it produces suggestions for its subcommands.
func VerbsTakeFile(noun *cobra.Command) *cobra.Command {
	noun.Annotations[verbsTakeFileKey] = "true"
	return noun
}

// ArgumentMeans declares that a stray argument to cmd was probably meant as flag's value, so that the error
// can suggest the corrected line. required is another flag and value that the line needs, such as "--for
// 20s", and may be empty.
func ArgumentMeans(cmd *cobra.Command, flag, required string) {
	cmd.Annotations[argumentFlagKey], cmd.Annotations[requiredFlagKey] = flag, required
}

// absent explains why tidalctl lacks a command that other tools have.
type absent struct {
	parent  string // the parent noun, if any
	names   string
	why     string
	instead []string // related commands; only the ones that accept the user's arguments are suggested
}

var absentCommands = []absent{
	{"", "up serve dev", `a member is a tidald process, which your service manager starts; "tidald dev" starts a cluster to try out`, nil},
	{"", "stop kill down shutdown", "a member is a tidald process, which your service manager starts and stops", []string{"members drain"}},
	{"", "restart reboot", "restart either one member or all of them", []string{"members restart", "rolling restart"}},
	{"", "failover switchover", "either promote the new leader or drain the old one", []string{"promote", "members drain"}},
	{"", "uncordon", "a drain ends when the member has restarted, or with a command", []string{"members undrain"}},
	{"", "defrag compact compaction vacuum gc", "members compact their data automatically", nil},
	{"", "rebalance", "the leader places shard replicas automatically", []string{"shards list"}},
	{"", "exec ssh attach shell", "members do not run commands", []string{"why"}},
	{"config", "edit apply reload", `each member reads its settings from tidal.yaml when it starts; "tidalctl config set" changes that file and restarts the members`, nil},
}

// absentCommand looks up word, typed after cmd, in absentCommands.
func absentCommand(cmd *cobra.Command, word string) (_ absent, found bool) {
	parent := strings.TrimSpace(strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()))
	for _, row := range absentCommands {
		if row.parent == parent && slices.Contains(strings.Fields(row.names), word) {
			return row, true
		}
	}
	return absent{}, false
}

func (a absent) guesses(root *cobra.Command, args []string) (guesses []guess) {
	for _, path := range a.instead {
		cmd, rest, err := root.Find(strings.Fields(path))
		if exists := err == nil && len(rest) == 0; exists && (len(args) == 1 || cmd.ValidateArgs(args[1:]) == nil) {
			guesses = append(guesses, guess{cmd, 1})
		}
	}
	return guesses
}

// harmlessExample is like firstExample, for when the user has named a target. An example that changes a
// different target would be misleading.
func harmlessExample(cmd *cobra.Command) []string {
	example := firstExample(cmd)
	if example == nil {
		return nil
	}

	shown, _, err := cmd.Root().Find(strings.Fields(example[0])[1:])
	if impact, _ := ImpactOf(shown); err != nil || impact != ImpactRead {
		return nil
	}
	return example
}

// firstExample returns the first example from cmd's help as a suggestion, or nil if there is none.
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

// hasFlags reports whether cmd supports every flag in line.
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

// restOfLine returns line from args[0] onwards, including flags, but without the words in args[:used].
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

// afterCommand returns the arguments and flags that follow cmd's name in line.
func afterCommand(cmd *cobra.Command, line, args []string) []string {
	if i := slices.Index(line, cmd.CalledAs()); i >= 0 {
		return line[i+1:]
	}
	return args
}

// guessCommands returns the commands that the user may have meant when args[0] is not a subcommand of cmd.
// The rules run from the strongest evidence to the weakest: the right word in the wrong place beats a word
// that only looks similar.
func guessCommands(cmd *cobra.Command, args []string) []guess {
	word := strings.ToLower(args[0])
	if found := verbFirst(cmd, args); len(found) > 0 {
		return found
	}
	found := children(cmd, word)
	if len(found) == 0 {
		found = anywhere(cmd, word)
		// Exact name matches take precedence over suggestions.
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
		found = children(cmd.Root(), word) // "members join" is "join"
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
	if isFile := strings.ContainsAny(word, `./\`); len(guesses) == 0 && isFile && cmd.Annotations[verbsTakeFileKey] != "" {
		for _, name := range subcommands(cmd) { // "import data.csv"
			guesses = append(guesses, guess{child(cmd, name), 0})
		}
	}

	// A guess that explains more words makes the others unlikely.
	most := 0
	for _, g := range guesses {
		most = max(most, g.used)
	}
	guesses = slices.DeleteFunc(guesses, func(g guess) bool { return g.used < most })

	// A verb without a noun is most likely about a member.
	if i := slices.IndexFunc(guesses, func(g guess) bool { return g.cmd.Parent().Name() == "members" }); i > 0 {
		guesses = slices.Concat(guesses[i:i+1], guesses[:i], guesses[i+1:])
	}
	return guesses
}

// verbFirst interprets args in kubectl's word order, such as "get members" and "delete collection films".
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

// anywhere returns the commands at any depth under cmd that match word.
func anywhere(cmd *cobra.Command, word string) []*cobra.Command {
	found := children(cmd, word)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() || sub.Name() == "help" {
			found = append(found, anywhere(sub, word)...)
		}
	}
	return found
}

// belowNamesakes looks up word under the nouns that other tools call by cmd's name. For example, kubectl's
// "config" is tidalctl's "context".
func belowNamesakes(cmd *cobra.Command, word string) (found []*cobra.Command) {
	for _, noun := range cmd.Root().Commands() {
		if cmd.Parent() == cmd.Root() && slices.Contains(noun.SuggestFor, cmd.Name()) {
			found = append(found, children(noun, word)...)
		}
	}
	return found
}

// similar returns the subcommands of cmd that word may be a misspelling of.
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
func (f *Factory) usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		if e, ok := errors.AsType[*cmderr.UsageError](err); ok {
			return e
		}
		detail := err.Error()
		if strings.HasPrefix(detail, "unknown command ") { // cobra treats the argument as a subcommand
			detail = fmt.Sprintf("%s takes no arguments; got %q", cmd.CommandPath(), args[0])
		}
		if strings.HasPrefix(detail, "accepts ") || strings.HasPrefix(detail, "requires ") { // cobra gives only a count, so name the arguments
			detail = fmt.Sprintf("expected %s; got %d arguments", strings.TrimSuffix(cmd.UseLine(), " [flags]"), len(args))
		}
		if len(args) > 0 {
			detail += detachedValue(cmd, args[len(args)-1])
		}
		return &cmderr.UsageError{Code: "bad_argument", Detail: detail, Try: append(f.insteadOf(cmd, args), cmd.CommandPath()+" --help")}
	}
}

// insteadOf suggests command lines to try after cmd has rejected args.
func (f *Factory) insteadOf(cmd *cobra.Command, args []string) []string {
	if !cmd.HasParent() {
		return nil
	}
	list, show := child(cmd.Parent(), "list"), child(cmd.Parent(), "show")
	switch {
	case len(args) == 0 && list != nil && list != cmd && cmd.Parent().HasParent(): // The list shows the names to choose from.
		return []string{list.CommandPath()}
	case len(args) == 1 && cmd == list && show != nil && show != cmd:
		return []string{show.CommandPath() + quoteWords(args)}
	case len(args) == 1 && cmd.Annotations[argumentFlagKey] != "":
		line, _ := withArguments(cmd, args, afterCommand(cmd, f.line, args))
		return []string{line}
	case len(args) > 0:
		return harmlessExample(cmd)
	}
	return firstExample(cmd)
}
