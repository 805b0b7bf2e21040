package ctl

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/daemon/api"
)

// synonyms lists the words that other tools use for the same action. The names in each row are
// interchangeable.
var synonyms = [][]string{
	{"list", "ls"},
	{"show", "get", "describe", "inspect", "view"},
	{"create", "add", "new"},
	{"set", "update"},
	{"delete", "remove", "rm", "del"},
}

// flagSynonyms lists flag aliases. For each alias, the first row whose flag the command supports wins.
var flagSynonyms = []struct{ name, flag string }{
	{"y", "yes"}, {"f", "follow"}, {"w", "watch"}, {"w", "follow"}, {"watch", "follow"}, {"tail", "limit"},
}

// acceptHabits adds aliases that are familiar from other tools to cmd and its subcommands. It never overrides
// a name or flag that a command has declared.
func acceptHabits(cmd *cobra.Command) {
	acceptDays(cmd.Flags())
	acceptDays(cmd.PersistentFlags())
	acceptFlagSynonyms(cmd.Flags())
	for _, sub := range cmd.Commands() {
		for _, word := range otherNames(sub) {
			if len(children(cmd, word)) == 0 {
				sub.Aliases = append(sub.Aliases, word)
			}
		}
		acceptHabits(sub)
	}
	if list := listOf(cmd); list != nil && cmd.HasParent() && cmd.RunE == nil {
		cmd.Flags().AddFlagSet(list.Flags())
		cmd.RunE = func(cmd *cobra.Command, _ []string) error {
			if err := list.ValidateArgs(nil); err != nil {
				return err
			}
			return list.RunE(cmd, nil)
		}
	}
}

// otherNames returns the synonyms of a command, and the singular or the plural of a noun.
func otherNames(cmd *cobra.Command) (names []string) {
	for _, row := range synonyms {
		if slices.Contains(row, cmd.Name()) || slices.ContainsFunc(row, cmd.HasAlias) {
			names = append(names, row...)
		}
	}
	switch name := cmd.Name(); {
	case cmd.Parent().HasParent() || cmd.Hidden || name == "status":
	case strings.HasSuffix(name, "s"):
		names = append(names, strings.TrimSuffix(name, "s"))
	case child(cmd, "list") != nil:
		names = append(names, name+"s")
	}
	return names
}

// child returns the subcommand of cmd that word runs, or nil if there is none.
func child(cmd *cobra.Command, word string) *cobra.Command {
	for _, sub := range cmd.Commands() {
		if sub.Name() == word || sub.HasAlias(word) {
			return sub
		}
	}
	return nil
}

// children returns the subcommand of cmd that word runs, or else the subcommands that are suggested for it.
func children(cmd *cobra.Command, word string) (found []*cobra.Command) {
	if sub := child(cmd, word); sub != nil {
		return []*cobra.Command{sub}
	}
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, word) {
			found = append(found, sub)
		}
	}
	return found
}

// listOf returns the read-only command that runs when noun is typed on its own, or nil if there is none.
func listOf(noun *cobra.Command) *cobra.Command {
	for _, word := range []string{"list", "status"} {
		if sub := child(noun, word); sub != nil {
			if impact, _ := ImpactOf(sub); impact == ImpactRead {
				return sub
			}
		}
	}
	return nil
}

// acceptDays makes all duration flags in flags accept days and weeks.
func acceptDays(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = longDuration{f.Value}
		if f.DefValue == "0s" { // The help omits "0s" only for pflag's own duration type.
			f.DefValue = "0"
		}
	})
}

// longDuration wraps a pflag duration to also accept the units d and w.
type longDuration struct{ pflag.Value }

// Set implements pflag.Value.
func (v longDuration) Set(text string) error {
	d, err := api.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// acceptFlagSynonyms adds hidden flags, because pflag cannot give a flag another name once it is defined.
func acceptFlagSynonyms(flags *pflag.FlagSet) {
	for _, s := range flagSynonyms {
		target, short := flags.Lookup(s.flag), ""
		if len(s.name) == 1 {
			short = s.name
		}
		if target == nil || flags.Lookup(s.name) != nil || flags.ShorthandLookup(short) != nil {
			continue
		}
		flags.AddFlag(&pflag.Flag{Name: s.name, Shorthand: short, Hidden: true, NoOptDefVal: target.NoOptDefVal, Value: flagSynonym{target.Value, flags, s.flag}})
	}
}

// flagSynonym sets another flag, which then counts as given.
type flagSynonym struct {
	pflag.Value
	flags *pflag.FlagSet
	name  string
}

// Set implements pflag.Value.
func (v flagSynonym) Set(text string) error { return v.flags.Set(v.name, text) }

// jsonFlag implements --json. It sets the value of -o, so whichever flag comes last wins.
type jsonFlag struct{ format *string }

// Type implements pflag.Value.
func (jsonFlag) Type() string { return "bool" }

// String implements pflag.Value.
func (v jsonFlag) String() string { return strconv.FormatBool(*v.format == output.JSON) }

// Set implements pflag.Value.
func (v jsonFlag) Set(text string) error {
	on, err := strconv.ParseBool(text)
	if on {
		*v.format = output.JSON
	}
	return err
}
