package data

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewRulesCmd returns the "tidalctl rules" command.
func NewRulesCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rule-change", "A merchandising rule and its first page, before and after a change: rules set, remove.", ruleChange{})
	return kit.Noun(&cobra.Command{
		Use:   "rules",
		Short: "Pin, hide and boost items with merchandising rules",
		Long: `List, preview, set and remove merchandising rules. A rule pins, hides or boosts items in the
searches for certain words or on a category page, optionally for a limited period.`,
		Example: `  tidalctl rules list
  tidalctl rules set heist-week --query heist --pin m1912:1 --until 7d
  tidalctl rules remove heist-week`,
	}, newRulesListCmd(f), newRulesShowCmd(f), newRulesSetCmd(f), newRulesRemoveCmd(f))
}

// oneRule requires exactly one argument, which must be a valid rule name.
func oneRule(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil {
		return err
	}
	if err := api.CheckID("name", args[0]); err != nil {
		return kit.BadArgument(err.Error())
	}
	return nil
}

// completeRules completes the first argument with the names of the rules in the command's --collection.
func completeRules(f *kit.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		collection := cmp.Or(cmd.Flag("collection").Value.String(), api.DefaultCollection)
		names := f.FromCluster(func(ctx context.Context, c *client.Client) ([]kit.Offer, error) {
			settings, _, err := c.Collection(ctx, collection)
			all := settings.Search.Rules
			describe := func(name string) (string, string) {
				return name, stateOf(all[name], time.Now()) + ": " + conditionsText(all[name])
			}
			return kit.Offers(slices.Sorted(maps.Keys(all)), describe), err
		})
		return names.First(cmd, args, typed)
	}
}

// ruleIn returns the named rule, or nil if the collection has no such rule.
func ruleIn(settings api.CollectionAnswer, name string) *api.Rule {
	rule, exists := settings.Search.Rules[name]
	if !exists {
		return nil
	}
	return &rule
}

// noSuchRule returns the error for an unknown rule, which suggests the closest of the collection's.
func noSuchRule(settings api.CollectionAnswer, name string) error {
	return &cmderr.NotFoundError{
		Kind: "rule", Name: name, Nearest: api.Nearest(name, slices.Sorted(maps.Keys(settings.Search.Rules))),
		Try: []string{words.Command("tidalctl", "rules", "list", "--collection", settings.Name)},
	}
}
