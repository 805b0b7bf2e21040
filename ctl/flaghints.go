package ctl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// foreignFlags maps other tools' flags to hints about their tidalctl equivalents. The first row that lists
// the name, and whose flag the command supports, wins. A row without a flag applies to every command.
var foreignFlags = []struct{ names, flag, hint string }{
	{"yes y confirm force f", "confirm", "this command needs the name of its target: --confirm=NAME"},
	{"yes y confirm force f", "yes", "this command takes --yes"},
	{"namespace n index table database db", "collection", "choose a collection with --collection NAME"},
	{"n L max-count count max top last lines", "limit", "set the number of rows with --limit N"},
	{"selector l field-selector where query", "filter", "select rows with --filter"},
	{"selector l field-selector where filter", "match", "select rows with --match"},
	{"since-time from start", "since", "set the start time with --since"},
	{"a A all-namespaces", "all", "this command takes --all"},
	{"a A all", "removed", "--removed also lists what was removed"},
	{"quiet q", "", "-o name prints only the names"},
	{"format jq template jsonpath write-out yaml wide", "", "set the format with -o, such as -o yaml, -o wide or -o 'template={{.schema}}'"},
	{"server s url host H address addr endpoints port", "", "connect to a member with --endpoint URL, which can be repeated"},
	{"cluster profile", "", "choose a cluster with -c CONTEXT"},
	{"token api-key apikey key password", "", "keys are never passed in flags; specify a key file with " + contexts.EnvTokenFile + ", or with \"tidalctl context add --token-file\""},
	{"cacert ca-file cert cert-file key-file token-file insecure insecure-skip-tls-verify k", "", "keys and certificates are set in a context, or in the environment: tidalctl help environment"},
	{"config kubeconfig", "", "specify the contexts file with " + contexts.EnvConfig},
	{"debug trace", "", "-v shows the requests"},
	{"no-color no-colour", "", "use --color never"},
	{"version V", "", "\"tidalctl version\" shows the versions"},
	{"watch w follow", "", "this command prints once; \"tidalctl status -w\", \"tidalctl events -f\" and \"tidalctl top\" keep watching"},
	{"dry-run", "", "only commands that change something have a dry run"},
}

// flagError turns pflag's complaint into a usage error, with the flag that was probably meant.
func (f *Factory) flagError(cmd *cobra.Command, err error) error {
	e := &cmderr.UsageError{Code: "bad_flag", Detail: err.Error(), Try: []string{cmd.CommandPath() + " --help"}}
	if explained, ok := errors.AsType[*cmderr.UsageError](err); ok {
		e.Detail = explained.Detail
	} else if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		e.Detail = fmt.Sprintf("--%s %q: expected %s", wrong.GetFlag().Name, wrong.GetValue(), wantOf(wrong.GetFlag().Value.Type()))
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return e
	}
	// The flag may be valid for the command that the user meant.
	if first, ok := errors.AsType[*cmderr.UsageError](cmd.ValidateArgs(cmd.Flags().Args())); ok && first.Code == "unknown_command" {
		return first
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	e.Code = "unknown_flag"
	if hint := flagHint(unknown.GetSpecifiedName(), names, f.line); hint != "" {
		e.Detail += "; " + hint
	}
	return e
}

// flagHint suggests a replacement for the unknown flag in line, given the names of the command's flags. It
// returns an empty string if it has no suggestion.
func flagHint(unknown string, names, line []string) string {
	for _, word := range line {
		word, _, _ = strings.Cut(word, "=")
		if name, ok := strings.CutPrefix(word, "-"); ok && len(unknown) == 1 && slices.Contains(names, name) {
			return "long flags have two dashes: --" + name
		}
	}
	for _, row := range foreignFlags {
		if slices.Contains(strings.Fields(row.names), unknown) && (row.flag == "" || slices.Contains(names, row.flag)) {
			return row.hint
		}
	}
	if near := nearest(unknown, names); len(near) > 0 {
		return "did you mean: --" + strings.Join(near, ", --")
	}
	return ""
}

// detachedValue returns a hint if arg was probably meant as a flag's value, as in "--watch 5s", and otherwise
// an empty string.
func detachedValue(cmd *cobra.Command, arg string) (hint string) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		switch {
		case flag.Name == "json" && hint == "":
			hint = "; --json takes no fields, but a template selects them: -o 'template={{.schema}}'"
		case !flag.Hidden && flag.NoOptDefVal != "" && flag.Value.Type() != "bool":
			hint = fmt.Sprintf("; the value of --%s needs an equals sign: --%[1]s=%s", flag.Name, arg)
		}
	})
	return hint
}

// wantOf describes the values that a flag of type kind accepts.
func wantOf(kind string) string {
	switch kind {
	case "duration":
		return "a duration like 90s, 15m or 2h, or days and weeks like 1d or 2w"
	case "int", "int64", "uint32", "uint64":
		return "a whole number"
	case "bool":
		return "true or false"
	}
	return "a " + kind
}
