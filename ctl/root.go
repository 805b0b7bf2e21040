package ctl

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// The groups of the help, by task.
const (
	GroupHealth   = "health"
	GroupPast     = "past"
	GroupMembers  = "members"
	GroupRepair   = "repair"
	GroupDrill    = "drill"
	GroupSetup    = "setup"
	GroupData     = "data"
	GroupMove     = "move"
	GroupClusters = "clusters"
	GroupClient   = "client"
)

// Verbs makes the commands below the root.
type Verbs func(*Factory) []*cobra.Command

// NewRoot returns the whole tree of commands. A tree runs one command line, because flags keep their values.
func NewRoot(f *Factory, verbs Verbs) *cobra.Command {
	var completions flagCompletions
	root := &cobra.Command{
		Use:   "tidalctl",
		Short: "Operate a Tidal cluster",
		Long: `Operate a Tidal cluster.

Any member can respond for the whole cluster, so tidalctl needs only one reachable
endpoint. "tidalctl help contexts" shows how to give a cluster a name. Without a context,
--endpoint or ` + contexts.EnvEndpoints + `, it connects to the cluster that "tidald dev" starts on
this machine:
` + "  " + strings.Join(contexts.DefaultEndpoints(), "\n  "),
		Example: `  tidalctl status
  tidalctl wait --for=healthy --timeout 2m
  tidalctl --endpoint http://db1:9501 --endpoint http://db2:9501 members list -o json`,
		Annotations:   ImpactRead.Annotation(),
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkFlags(); err != nil {
				return err
			}
			if err := f.checkTargets(cmd, args); err != nil {
				return err
			}
			return completions.register(cmd)
		},
		PersistentPostRun: completions.release,
	}
	root.CompletionOptions.DisableDefaultCmd = true // ctl/verbs has it, with the rules of a verb
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.AddGroup(
		&cobra.Group{ID: GroupHealth, Title: "Inspect the cluster:"},
		&cobra.Group{ID: GroupPast, Title: "Investigate what happened:"},
		&cobra.Group{ID: GroupMembers, Title: "Manage members, leadership and upgrades:"},
		&cobra.Group{ID: GroupRepair, Title: "Back up and repair:"},
		&cobra.Group{ID: GroupDrill, Title: "Run failure drills:"},
		&cobra.Group{ID: GroupSetup, Title: "Set up hosts, certificates and keys:"},
		&cobra.Group{ID: GroupData, Title: "Work with data:"},
		&cobra.Group{ID: GroupMove, Title: "Move data in and out:"},
		&cobra.Group{ID: GroupClusters, Title: "Work with several clusters:"},
		&cobra.Group{ID: GroupClient, Title: "Learn about tidalctl:"},
	)
	f.addFlags(root.PersistentFlags())
	completeFlag(root, "output", output.Table, output.Wide, output.JSON, output.YAML, output.Name)
	completeFlag(root, "color", iostreams.ColorAuto, iostreams.ColorAlways, iostreams.ColorNever)
	CompleteFlag(root, "context", f.completeContexts)
	root.SetFlagErrorFunc(f.flagError)
	root.SetHelpFunc(f.help)
	root.SetHelpCommand(f.newHelpCmd())
	root.AddCommand(verbs(f)...)
	root.InitDefaultHelpCmd()
	completions.collect(root)
	f.asking = nil
	for _, cmd := range root.Commands() { // A command that the help does not list can still be suggested.
		if !slices.Contains(withoutCluster, cmd.Name()) {
			f.asking = append(f.asking, cmd.Name())
		}
	}
	acceptHabits(root)
	refuseRepeatedFlags(root)
	f.strict(root)
	// The version flag of cobra would write to the standard output of the process instead of f.IO.
	version := root.Flags().Bool("version", false, "print tidalctl's version without contacting a cluster")
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		if *version || f.flags.verbose { // Alone, -v is what it is in many tools.
			_, err := fmt.Fprintln(f.IO.Out, "tidalctl version", f.Build.Version)
			return err
		}
		_, err := io.WriteString(f.IO.Out, frontPage(cmd))
		return err
	}
	return root
}

func (f *Factory) addFlags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVarP(&f.flags.cluster.Context, "context", "c", "", "`name` of the cluster in the contexts file")
	flags.StringArrayVar(&f.flags.cluster.Endpoints, "endpoint", nil, "`URL` of a member (repeatable; default: $"+contexts.EnvEndpoints+", else the dev cluster)")
	flags.StringVarP(&f.flags.output, "output", "o", output.Table, "output `format`: "+strings.Join(output.Formats(), "|"))
	flags.DurationVar(&f.flags.timeout, "timeout", 0, "give up after this long (default: reads 5s, wait 1m)")
	flags.StringVar(&f.flags.color, "color", iostreams.ColorAuto, "`when` to use colour: auto|always|never")
	flags.BoolVar(&f.flags.ascii, "ascii", false, "escape non-ASCII characters")
	flags.BoolVar(&f.flags.noHeaders, "no-headers", false, "print only table rows")
	flags.VarPF(jsonFlag{&f.flags.output}, "json", "", "same as -o json").NoOptDefVal = "true"
	flags.BoolVarP(&f.flags.verbose, "verbose", "v", false, "log requests to standard error")
}

// withoutCluster are the commands that never ask the cluster of a context.
var withoutCluster = []string{"help", "explain", "schema", "completion", "docs", "context", "init", "start", "bundle"}

// completeFlag offers words for the value of a flag that cmd has.
func completeFlag(cmd *cobra.Command, flag string, words ...cobra.Completion) {
	CompleteFlag(cmd, flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// completeContexts offers the names of the contexts. A file that cannot be read has none.
func (f *Factory) completeContexts(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	names, _ := contexts.Names(f.Env)
	return names, cobra.ShellCompDirectiveNoFileComp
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
	if f.flags.verbose {
		f.trace = &trace{to: f.IO.Err, terminal: f.IO.ErrTTY}
	}
	switch f.flags.color {
	case iostreams.ColorAuto, iostreams.ColorAlways, iostreams.ColorNever:
	default:
		return &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf("--color %q: expected auto, always or never", f.flags.color)}
	}
	if f.flags.timeout < 0 {
		return &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf("--timeout %s: expected a positive duration", f.flags.timeout)}
	}
	return nil
}

// strict makes every command below and including cmd refuse what it does not know: a group refuses
// an unknown sub-command, and to be called without one unless it lists; a verb refuses arguments that it did not ask
// for. cobra alone prints help and exits 0.
func (f *Factory) strict(cmd *cobra.Command) {
	switch {
	case cmd.HasSubCommands():
		if cmd.Args == nil {
			cmd.Args = f.noSuchCommand
		}
		if cmd.RunE == nil {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error {
				return &cmderr.UsageError{Code: "missing_command", Detail: cmd.CommandPath() + " needs a command: " + strings.Join(subcommands(cmd), ", "), Try: append(firstExample(cmd), cmd.CommandPath()+" --help")}
			}
		}
	case cmd.Args == nil:
		cmd.Args = f.usageArgs(cobra.NoArgs)
	default:
		cmd.Args = f.usageArgs(cmd.Args)
	}
	for _, sub := range cmd.Commands() {
		f.strict(sub)
	}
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
