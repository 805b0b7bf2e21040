package ctl

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// CompleteFlag makes offer the completion function of one of cmd's flags. cmd must be on its way into NewRoot. It panics
// if cmd has no such flag, or if the flag already has a function.
//
// Use it instead of cobra's RegisterFlagCompletionFunc, which adds the flag to a global map and never removes it. That
// keeps the whole command tree alive, and the console and the runbooks build a new tree for every command that they run.
func CompleteFlag(cmd *cobra.Command, name string, offer cobra.CompletionFunc) {
	flag := cmd.Flag(name)
	if flag == nil {
		panic(fmt.Sprintf("%s has no flag --%s", cmd.Name(), name))
	}
	if _, taken := flag.Value.(completedValue); taken {
		panic(fmt.Sprintf("the flag --%s of %s already has a completion function", name, cmd.Name()))
	}

	flag.Value = completedValue{Value: flag.Value, offer: offer}
}

// completedValue carries a flag's completion function from CompleteFlag to NewRoot, which unwraps the value again.
type completedValue struct {
	pflag.Value
	offer cobra.CompletionFunc
}

// flagCompletion is the completion function of one flag.
type flagCompletion struct {
	cmd   *cobra.Command
	flag  *pflag.Flag
	offer cobra.CompletionFunc
}

// complete calls the function through c, so that cobra's map holds no direct reference to it.
func (c *flagCompletion) complete(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return c.offer(cmd, args, typed)
}

// flagCompletions holds the completion functions of one command tree.
type flagCompletions []*flagCompletion

// collect takes the functions that CompleteFlag has attached to the flags of cmd and its subcommands.
func (all *flagCompletions) collect(cmd *cobra.Command) {
	unwrap := func(flag *pflag.Flag) {
		if value, ok := flag.Value.(completedValue); ok {
			flag.Value = value.Value
			*all = append(*all, &flagCompletion{cmd: cmd, flag: flag, offer: value.offer})
		}
	}
	cmd.Flags().VisitAll(unwrap)
	cmd.PersistentFlags().VisitAll(unwrap)

	for _, sub := range cmd.Commands() {
		all.collect(sub)
	}
}

// register hands the functions to cobra if cmd is a completion request. No other command needs them.
func (all *flagCompletions) register(cmd *cobra.Command) error {
	if cmd.Name() != cobra.ShellCompRequestCmd {
		return nil
	}

	for _, c := range *all {
		if err := c.cmd.RegisterFlagCompletionFunc(c.flag.Name, c.complete); err != nil {
			return err
		}
	}
	return nil
}

// release empties the entries that register has left in cobra's map, so that they no longer refer to the tree. The
// tree cannot be used afterwards.
func (all *flagCompletions) release(cmd *cobra.Command, _ []string) {
	if cmd.Name() != cobra.ShellCompRequestCmd {
		return
	}

	for _, c := range *all {
		*c.flag = pflag.Flag{}
		*c = flagCompletion{}
	}
}
