package ctl

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/iostreams"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
)

// The groups of the help, by subject.
const (
	GroupHealth   = "health"
	GroupMembers  = "members"
	GroupData     = "data"
	GroupRepair   = "repair"
	GroupDrill    = "drill"
	GroupClusters = "clusters"
	GroupClient   = "client"
)

// Verbs makes the commands below the root.
type Verbs func(*Factory) []*cobra.Command

// NewRoot returns the whole tree of commands.
func NewRoot(f *Factory, verbs Verbs) *cobra.Command {
	root := &cobra.Command{
		Use:   "tidalctl",
		Short: "Operate a Tidal cluster",
		Long: `Operate a Tidal cluster.

Any member can respond for the whole cluster, so tidalctl needs one endpoint that
responds. "tidalctl help contexts" shows how to give a cluster a name. Without a context,
--endpoint and ` + EnvEndpoints + `, it connects to the cluster that "tidald dev" starts on
this machine:
` + "  " + strings.Join(defaultEndpoints(), "\n  "),
		Example: `  tidalctl status
  tidalctl wait --for=healthy --timeout 2m
  tidalctl --endpoint http://db1:9501 --endpoint http://db2:9501 members list -o json`,
		Annotations:       ImpactRead.Annotation(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: func(*cobra.Command, []string) error { return f.checkFlags() },
	}
	root.CompletionOptions.DisableDefaultCmd = true // ctl/verbs has it, with the rules of a verb
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.AddGroup(
		&cobra.Group{ID: GroupHealth, Title: "Health and events:"},
		&cobra.Group{ID: GroupMembers, Title: "Members and leadership:"},
		&cobra.Group{ID: GroupData, Title: "Data:"},
		&cobra.Group{ID: GroupRepair, Title: "Backup and repair:"},
		&cobra.Group{ID: GroupDrill, Title: "Drills:"},
		&cobra.Group{ID: GroupClusters, Title: "Several clusters:"},
		&cobra.Group{ID: GroupClient, Title: "About tidalctl:"},
	)
	f.addFlags(root.PersistentFlags())
	completeFlag(root, "output", output.Table, output.Wide, output.JSON, output.YAML, output.Name)
	completeFlag(root, "color", iostreams.ColorAuto, iostreams.ColorAlways, iostreams.ColorNever)
	if err := root.RegisterFlagCompletionFunc("context", f.completeContexts); err != nil {
		panic(err) // the flag is there
	}
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(f.help)
	root.SetHelpCommand(newHelpCmd())
	root.AddCommand(verbs(f)...)
	root.InitDefaultHelpCmd()
	f.asking = slices.DeleteFunc(subcommands(root), func(name string) bool { return slices.Contains(withoutCluster, name) })
	strict(root)
	// The version flag of cobra would write to the standard output of the process instead of f.IO.
	version := root.Flags().Bool("version", false, "print the version of tidalctl, without asking a cluster")
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		if *version {
			_, err := fmt.Fprintln(f.IO.Out, "tidalctl version", f.Build.Version)
			return err
		}
		return cmd.Help()
	}
	return root
}

func (f *Factory) addFlags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVarP(&f.flags.context, "context", "c", "", "`name` of the cluster, from the file of contexts")
	flags.StringArrayVar(&f.flags.endpoints, "endpoint", nil, "`URL` of a member (repeatable; default: $"+EnvEndpoints+", else the dev cluster)")
	flags.StringVarP(&f.flags.output, "output", "o", output.Table, "output `format`: "+strings.Join(output.Formats(), "|"))
	flags.DurationVar(&f.flags.timeout, "timeout", 0, "give up after this long (default: reads 5s, wait 1m)")
	flags.StringVar(&f.flags.color, "color", iostreams.ColorAuto, "`when` to use colour: auto|always|never")
	flags.BoolVar(&f.flags.ascii, "ascii", false, "escape characters that are not ASCII")
	flags.BoolVar(&f.flags.noHeaders, "no-headers", false, "print tables without headers")
}

// withoutCluster are the commands that never ask a cluster.
var withoutCluster = []string{"help", "explain", "schema", "completion", "docs", "context"}

// completeFlag offers words for the value of a flag that cmd has.
func completeFlag(cmd *cobra.Command, flag string, words ...cobra.Completion) {
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // there is no such flag
	}
}

// completeContexts offers the names of the contexts. A file that cannot be read has none.
func (f *Factory) completeContexts(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	file, _ := readContexts(f.contextsPath())
	return file.names(), cobra.ShellCompDirectiveNoFileComp
}

// checkFlags refuses common flags before any verb runs, and keeps the parsed format.
func (f *Factory) checkFlags() error {
	var err error
	if f.format, err = output.ParseFormat(f.flags.output); err != nil {
		return err
	}
	if f.format.Name == output.JSON {
		f.IO.Notes = io.Discard
	}
	switch f.flags.color {
	case iostreams.ColorAuto, iostreams.ColorAlways, iostreams.ColorNever:
	default:
		return &UsageError{Code: "bad_argument", Detail: fmt.Sprintf("--color %q: expected auto, always or never", f.flags.color)}
	}
	if f.flags.timeout < 0 {
		return &UsageError{Code: "bad_argument", Detail: fmt.Sprintf("--timeout %s: expected a positive duration", f.flags.timeout)}
	}
	return nil
}

// strict makes every command below and including cmd refuse what it does not know: a group refuses
// an unknown sub-command, and to be called without one; a verb refuses arguments that it did not ask
// for. cobra alone prints help and exits 0.
func strict(cmd *cobra.Command) {
	switch {
	case cmd.HasSubCommands():
		if cmd.Args == nil {
			cmd.Args = noSuchCommand
		}
		if cmd.RunE == nil {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error {
				return &UsageError{Code: "missing_command", Detail: cmd.CommandPath() + " needs a command: " + strings.Join(subcommands(cmd), ", "), Try: []string{cmd.CommandPath() + " --help"}}
			}
		}
	case cmd.Args == nil:
		cmd.Args = usageArgs(cobra.NoArgs)
	default:
		cmd.Args = usageArgs(cmd.Args)
	}
	for _, sub := range cmd.Commands() {
		strict(sub)
	}
}

// noSuchCommand accepts no argument: what cobra left of the line is a sub-command it does not know.
func noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	e := &UsageError{Code: "unknown_command", Detail: fmt.Sprintf("%s has no command %q", cmd.CommandPath(), args[0])}
	names := meant(cmd, args[0])
	if len(names) == 0 {
		names = api.Nearest(args[0], subcommands(cmd))
	}
	if len(names) > 0 {
		e.Detail += "; did you mean: " + strings.Join(names, ", ")
	}
	for _, name := range names {
		e.Try = append(e.Try, cmd.CommandPath()+" "+name)
	}
	e.Try = append(e.Try, cmd.CommandPath()+" --help")
	return e
}

// meant returns the commands below cmd, as they are typed after it, that have a name in another group, or another name for the same
// thing: for "remove" these are better than "recover", which only looks similar.
func meant(cmd *cobra.Command, name string) (found []string) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && (sub.Name() == name || slices.Contains(sub.SuggestFor, name)) {
			found = append(found, sub.Name())
		}
		for _, below := range meant(sub, name) {
			found = append(found, sub.Name()+" "+below)
		}
	}
	return found
}

func subcommands(cmd *cobra.Command) []string {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return names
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
		if strings.HasPrefix(detail, "accepts ") { // it counts; what is wanted has a name
			detail = fmt.Sprintf("expected %s; got %d arguments", strings.TrimSuffix(cmd.UseLine(), " [flags]"), len(args))
		}
		return &UsageError{Code: "bad_argument", Detail: detail, Try: []string{cmd.CommandPath() + " --help"}}
	}
}

// flagError turns pflag's complaint into a usage error, with the flags that are close.
func flagError(cmd *cobra.Command, err error) error {
	e := &UsageError{Code: "bad_flag", Detail: err.Error(), Try: []string{cmd.CommandPath() + " --help"}}
	if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		e.Detail = fmt.Sprintf("--%s %q: expected %s", wrong.GetFlag().Name, wrong.GetValue(), wantOf(wrong.GetFlag().Value.Type()))
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		e.Code = "unknown_flag"
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		near := api.Nearest(unknown.GetSpecifiedName(), names)
		switch name := unknown.GetSpecifiedName(); {
		case name != "yes" && name != "confirm" && name != "force":
		case slices.Contains(names, "confirm"):
			near, e.Detail = nil, e.Detail+"; this command needs the name of its target: --confirm=NAME"
		case slices.Contains(names, "yes"):
			near, e.Detail = nil, e.Detail+"; this command takes --yes"
		}
		if len(near) > 0 {
			e.Detail += "; did you mean: --" + strings.Join(near, ", --")
		}
	}
	return e
}

// wantOf says what a flag of a type takes.
func wantOf(kind string) string {
	switch kind {
	case "duration":
		return "a duration like 90s, 15m or 2h"
	case "int", "int64", "uint32", "uint64":
		return "a whole number"
	case "bool":
		return "true or false"
	}
	return "a " + kind
}
