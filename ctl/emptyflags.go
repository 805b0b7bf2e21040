package ctl

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// refuseEmptyTargets returns an error if a command that changes something was given an empty --context or --collection.
// That is what an unset shell variable expands to, and it would otherwise select the default target.
func refuseEmptyTargets(cmd *cobra.Command) error {
	if impact, ok := ImpactOf(cmd); !ok || impact == ImpactRead {
		return nil
	}

	for _, name := range []string{"context", "collection"} {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Changed && isEmpty(flag.Value) {
			return &UsageError{Code: "bad_flag", Detail: "--" + name + " is empty; give a name, or leave the flag out to use the default"}
		}
	}
	return nil
}

func isEmpty(value pflag.Value) bool {
	if list, ok := value.(pflag.SliceValue); ok {
		return len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
	}
	return value.String() == ""
}
