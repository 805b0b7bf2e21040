package ctl

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
)

// targetFlags name the cluster, collection, member or directory that a command acts on.
var targetFlags = []string{
	"context", "endpoint", "to", "collection", "as", "member", "dir", "data-dir", "host-dir", "store",
}

const freeTextKey = "free-text"

// TakesFreeText marks cmd's arguments as text rather than names, so that they may be empty.
func TakesFreeText(cmd *cobra.Command) { cmd.Annotations[freeTextKey] = "true" }

// checkTargets refuses an empty target, which is what an unset shell variable expands to. The command would otherwise
// act on its default target.
func checkTargets(cmd *cobra.Command, args []string) error {
	const advice = "check that the shell variable behind it is set"
	if _, isVerb := ImpactOf(cmd); !isVerb {
		return nil
	}

	for _, name := range targetFlags {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Changed && isEmpty(flag.Value) {
			return &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf("--%s is empty; %s", name, advice)}
		}
	}

	if i := slices.Index(args, ""); i >= 0 && cmd.Annotations[freeTextKey] == "" {
		return &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf("argument %d is empty; %s", i+1, advice)}
	}
	return nil
}

func isEmpty(value pflag.Value) bool {
	if list, ok := value.(pflag.SliceValue); ok {
		return len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
	}
	return value.String() == ""
}
