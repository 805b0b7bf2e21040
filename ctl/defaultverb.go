package ctl

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/api"
)

const defaultVerbKey = "default-verb"

// WithDefaultVerb makes "tidalctl NOUN ARGUMENT" mean "tidalctl NOUN VERB ARGUMENT" for a top-level noun. The
// argument must be a path or resemble one of the verb's completions; any other word is still an unknown
// command.
func WithDefaultVerb(noun *cobra.Command, verb string) *cobra.Command {
	noun.Annotations[defaultVerbKey] = verb
	return noun
}

// addDefaultVerb returns args with the verb that was left out. The line is changed before it runs, so that the verb's impact,
// flags and confirmation apply.
func addDefaultVerb(root *cobra.Command, args []string) []string {
	noun, rest, err := root.Find(args)
	if err != nil || noun.Annotations[defaultVerbKey] == "" {
		return args
	}
	verb, _, _ := noun.Find([]string{noun.Annotations[defaultVerbKey]})
	if !isArgumentOf(verb, firstArgument(verb, rest)) {
		return args
	}
	return append([]string{noun.Name(), verb.Name()}, rest...)
}

func isArgumentOf(verb *cobra.Command, word string) bool {
	if word == "-" || word == "--" || strings.ContainsAny(word, `./\`) {
		return true
	}
	offered, _ := verb.ValidArgsFunction(verb, nil, "")
	var names []string
	for _, completion := range offered {
		name, _, _ := strings.Cut(completion, "\t")
		names = append(names, name)
	}
	return word != "" && len(api.Nearest(word, names)) > 0
}

// firstArgument returns the first word that is "--", or is neither one of cmd's flags nor a flag's value. It
// returns an empty string if there is none.
func firstArgument(cmd *cobra.Command, words []string) string {
	cmd.InheritedFlags() // This adds them to Flags.
	for i := 0; i < len(words); i++ {
		word := words[i]
		if word == "-" || word == "--" || !strings.HasPrefix(word, "-") {
			return word
		}
		flag := cmd.Flags().Lookup(strings.TrimPrefix(word, "--"))
		if len(word) == 2 {
			flag = cmd.Flags().ShorthandLookup(word[1:])
		}
		if flag != nil && flag.NoOptDefVal == "" {
			i++
		}
	}
	return ""
}

// CheckLine returns an error if args, a command line without the program name, has an unknown command or
// invalid flags. It does not run the command.
func CheckLine(f *Factory, verbs Verbs, args []string) error {
	root := NewRoot(f, verbs)
	cmd, rest, err := root.Find(addDefaultVerb(root, args))
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil {
		return cmd.FlagErrorFunc()(cmd, err)
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}
