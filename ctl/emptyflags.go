package ctl

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// warnOfEmptyTargets warns if a command that changes something was given an empty --context or --collection, which is what
// an unset shell variable expands to. It does not refuse, because a wrapper script may pass an empty value on purpose.
func (f *Factory) warnOfEmptyTargets(cmd *cobra.Command) {
	if impact, ok := ImpactOf(cmd); !ok || impact == ImpactRead {
		return
	}

	for _, name := range []string{"context", "collection"} {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Changed && isEmpty(flag.Value) {
			f.Note("warning: --" + name + " is empty; check that the shell variable behind it is set")
		}
	}
}

func isEmpty(value pflag.Value) bool {
	if list, ok := value.(pflag.SliceValue); ok {
		return len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
	}
	return value.String() == ""
}
