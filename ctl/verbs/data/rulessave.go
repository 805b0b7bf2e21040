package data

import (
	"context"
	"reflect"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// saveRule replaces the named rule with rule, or removes it if rule is nil. It refuses if that rule is no longer as it is in
// seen, or if the collection has been recreated. Concurrent changes to other rules and settings are kept.
func saveRule(ctx context.Context, c *client.Client, seen api.CollectionAnswer, name string, rule *api.Rule) error {
	for {
		refusal := c.ReplaceRuleIf(ctx, seen, name, rule)
		if !client.HasCode(refusal, api.CodePreconditionFailed) {
			return refusal
		}

		current, _, err := c.CurrentCollection(ctx, seen.Name)
		switch {
		case err != nil:
			return err
		case current.ID != seen.ID:
			return changedSincePreview("the collection "+seen.Name+" was recreated", seen.Name)
		case reflect.DeepEqual(ruleIn(current, name), rule): // A retry fails its condition if the first attempt has succeeded.
			return nil
		case !reflect.DeepEqual(ruleIn(current, name), ruleIn(seen, name)):
			return changedSincePreview("the rule "+name+" was changed", seen.Name)
		case current.Version == seen.Version:
			return refusal
		}
		seen = current
	}
}

func changedSincePreview(what, collection string) error {
	return &cmderr.RefusedError{
		Code:   string(api.CodePreconditionFailed),
		Detail: what + " after the preview; run the command again for a new one",
		Try:    []string{words.Command("tidalctl", "rules", "list", "--collection", collection)},
	}
}
