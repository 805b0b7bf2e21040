package data

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// saveRule replaces the named rule with rule, or removes it if rule is nil. It refuses if that rule is no longer as it is in
// seen, or if the collection has been recreated. Concurrent changes to other rules and settings are kept.
func saveRule(ctx context.Context, c *client.Client, seen api.CollectionAnswer, name string, rule *api.Rule) error {
	patch, err := rulePatch(name, rule)
	if err != nil {
		return err
	}

	for {
		_, _, refusal := c.PatchCollectionIf(ctx, seen, patch)
		if !client.HasCode(refusal, api.CodePreconditionFailed) {
			return refusal
		}

		current, _, err := c.CurrentCollection(ctx, seen.Name)
		switch {
		case err != nil:
			return err
		case current.ID != seen.ID:
			return changedSincePreview("the collection "+seen.Name+" was recreated", seen.Name)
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

// rulePatch returns the JSON Merge Patch that makes the named rule equal to rule, or removes it if rule is nil.
func rulePatch(name string, rule *api.Rule) (json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if rule != nil {
		// A merge keeps the fields that a patch omits, so those that are not set must be null.
		fields = map[string]json.RawMessage{}
		for _, field := range ruleFields {
			fields[field] = nil
		}

		encoded, err := json.Marshal(rule)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(encoded, &fields); err != nil {
			return nil, err
		}
	}
	return json.Marshal(map[string]any{"search": map[string]any{"rules": map[string]any{name: fields}}})
}
