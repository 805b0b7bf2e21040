package drill

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// commandSeparator matches the separator between two commands in a script.
var commandSeparator = regexp.MustCompile(`&&|&\s|[;|\n]`)

// afterArguments matches a redirection or a comment.
var afterArguments = regexp.MustCompile(`\s\d?[<>]+\s*\S+|\s#.*`)

// alternative matches a command that would end a fault or take time, and that runs only if another one fails.
var alternative = regexp.MustCompile(`\|\|\s*(tidalctl|sleep)\s`)

// effectsOf predicts how script affects a cluster with the given members. It is not a shell: it assumes that
// every command runs, and treats the effect of a substitution or an || branch as unknown.
func effectsOf(f *kit.Factory, script string, members []string) (effects []harm.Effect) {
	plain := strings.NewReplacer("\\\n", " ", `"`, "", "'", "").Replace(script)
	if alternative.MatchString(plain) {
		effects = append(effects, harm.Effect{Unknown: true})
	}

	for _, line := range commandSeparator.Split(plain, -1) {
		args := strings.Fields(afterArguments.ReplaceAllString(line, ""))
		switch {
		case len(args) == 0 || strings.HasPrefix(args[0], "#"):
		case strings.ContainsAny(line, "$`"):
			effects = append(effects, harm.Effect{Unknown: true})
		case args[0] == "tidalctl":
			effects = append(effects, effectsOfTidalctl(f, args[1:], members)...)
		case args[0] == "sleep" && len(args) == 2:
			takes, _ := time.ParseDuration(strings.TrimSuffix(args[1], "s") + "s") // With 0, faults only seem to last longer.
			effects = append(effects, harm.Effect{Takes: takes})
		case !slices.Contains([]string{"echo", "true", "false", "test", "grep"}, args[0]):
			effects = append(effects, harm.Effect{Unknown: true})
		}
	}
	return effects
}

func effectsOfTidalctl(f *kit.Factory, args, members []string) []harm.Effect {
	streams, _, _ := iostreams.Test()
	cmd, rest, err := ctl.NewRoot(f.Fork(streams), f.Tree).Find(args)
	if err != nil || cmd.ParseFlags(rest) != nil {
		return []harm.Effect{{Unknown: true}}
	}
	if impact, _ := ctl.ImpactOf(cmd); impact == ctl.ImpactRead {
		return nil
	}
	if isOn(cmd, "dry-run") {
		return []harm.Effect{{DryRun: true}}
	}

	named := namesIn(cmd.Flags().Args())
	if isOn(cmd, "all") {
		named = members
	}
	switch path := strings.TrimPrefix(cmd.CommandPath(), "tidalctl "); {
	case path == "partition":
		k := cutOf(cmd)
		return []harm.Effect{{Fault: k.fault(members), For: k.For, Cure: "heal", Guarded: k.KeepQuorum}}
	case path == "heal" && isOn(cmd, "all"):
		return []harm.Effect{{Ends: "heal"}}
	case path == "promote" || path == "leader transfer":
		return []harm.Effect{{Leader: strings.Join(named, "")}}
	case path == "reseed":
		return []harm.Effect{{Fault: harm.Fault{Members: named}, Brief: true, Checked: true}}
	case strings.HasPrefix(path, "faults "):
		return effectsOnMembers(cmd, named)
	default:
		noun, _, _ := strings.Cut(path, " ")
		isChecked := slices.Contains([]string{"members", "rolling", "config", "join", "start"}, noun)
		return []harm.Effect{{Unknown: true, Builtin: true, Checked: isChecked}}
	}
}

// effectsOnMembers returns the effects of a "tidalctl faults" subcommand.
func effectsOnMembers(cmd *cobra.Command, members []string) (effects []harm.Effect) {
	row, causes := faults.ByCommand(cmd.Name())
	for _, name := range members {
		e := harm.Effect{Fault: harm.Fault{Members: []string{name}, Slow: row.Counts}}
		switch {
		case !causes:
			e = harm.Effect{Ends: cmd.Name() + " " + name}
		case row.Class == faults.Sickness:
			e.For = durationOf(cmd, "for")
			e.Cure = "heal"
		case row.Kind == faults.Restarted:
			e.Brief, e.Stops = true, true
			e.For = durationOf(cmd, "for")
		case row.Cure != "":
			e.Cure = row.Cure + " " + name
		}
		effects = append(effects, e)
	}
	return effects
}

// cutOf returns the partition that the parsed cmd describes. A one-way partition is considered as harmful as
// a full one.
func cutOf(cmd *cobra.Command) cut {
	isolate, _ := cmd.Flags().GetStringSlice("isolate") // The flag exists.
	return cut{
		Isolate: isolate, Split: valueOf(cmd, "split"), KeepQuorum: isOn(cmd, "keep-quorum"),
		Delay: durationOf(cmd, "delay"), For: durationOf(cmd, "for"),
	}
}

// valueOf returns the named flag's value, or an empty string if cmd has no such flag.
func valueOf(cmd *cobra.Command, name string) string {
	if flag := cmd.Flag(name); flag != nil {
		return flag.Value.String()
	}
	return ""
}

func isOn(cmd *cobra.Command, name string) bool { return valueOf(cmd, name) == "true" }

func durationOf(cmd *cobra.Command, name string) time.Duration {
	d, _ := time.ParseDuration(valueOf(cmd, name)) // It is 0 without the flag.
	return d
}
