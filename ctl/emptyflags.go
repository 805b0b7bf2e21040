package ctl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/contexts"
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
func (f *Factory) checkTargets(cmd *cobra.Command, args []string) error {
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

	if name := f.emptyClusterVariable(); name != "" {
		return &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf("%s is empty; %s, or unset %[1]s to use the default", name, advice)}
	}
	return nil
}

// emptyClusterVariable returns the name of the environment variable that selects the cluster, if its value is empty.
// It ignores a variable that a flag or another variable overrides.
func (f *Factory) emptyClusterVariable() string {
	selectedByFlag := f.flags.cluster.Context != "" || len(f.flags.cluster.Endpoints) > 0
	if selectedByFlag || f.IsEnvSet == nil {
		return ""
	}

	inOrder := []string{contexts.EnvEndpoints, contexts.EnvContext}
	i := slices.IndexFunc(inOrder, f.IsEnvSet)
	if i < 0 || strings.Trim(f.Env(inOrder[i]), ", ") != "" {
		return ""
	}
	return inOrder[i]
}

func isEmpty(value pflag.Value) bool {
	if list, ok := value.(pflag.SliceValue); ok {
		return len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
	}
	return value.String() == ""
}
