package client

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Rules returns the collection's merchandising rules by name, including those that are not in force.
func (c *Collection[T]) Rules(ctx context.Context) (map[string]api.Rule, error) {
	settings, err := c.Settings(ctx)
	if err != nil {
		return nil, err
	}
	return settings.Search.Rules, nil
}

// SetRule creates the merchandising rule called name, or replaces all of its fields. It does not change the other rules.
func (c *Collection[T]) SetRule(ctx context.Context, name string, rule api.Rule) (Written, error) {
	return c.patchRule(ctx, name, &rule)
}

// DeleteRule deletes the merchandising rule called name. It succeeds even if the rule does not exist.
func (c *Collection[T]) DeleteRule(ctx context.Context, name string) (Written, error) {
	return c.patchRule(ctx, name, nil)
}

// ReplaceRuleIf sets the merchandising rule called name, or deletes it if rule is nil, provided that the collection's
// settings are still those in seen. Otherwise, nothing is written and the error has the code api.CodePreconditionFailed.
func (c *Client) ReplaceRuleIf(ctx context.Context, seen api.CollectionAnswer, name string, rule *api.Rule) error {
	patch, err := rulePatch(name, rule)
	if err != nil {
		return err
	}

	path := "/collections/" + segment(seen.Name)
	condition := http.Header{"If-Match": {seen.ETag()}}
	_, _, err = changeUntil[api.CollectionAnswer](ctx, c, http.MethodPatch, path, patch, condition, "", (*ProblemError).isFinal)
	return err
}

func (c *Collection[T]) patchRule(ctx context.Context, name string, rule *api.Rule) (Written, error) {
	if err := cmp.Or(api.CheckID("collection", c.name), api.CheckID("name", name)); err != nil {
		return Written{}, err
	}

	body, err := rulePatch(name, rule)
	if err != nil {
		return Written{}, err
	}
	if len(body) > api.MaxBodyBytes {
		return Written{}, api.TooLarge("body", api.MaxBodyBytes)
	}

	// This route is idempotent and always waits for a quorum, so it accepts neither a key nor the ack parameter that send adds.
	req := request{method: http.MethodPatch, path: "/collections/" + segment(c.name), body: body, repeatable: true}
	w := write{client: c.client, req: req, timeout: firstWriteTimeout}
	if err := w.run(ctx); err != nil {
		return Written{}, err
	}
	return Written{Index: w.response.index()}, nil
}

// rulePatch returns the JSON Merge Patch that makes the named rule equal to rule, or removes it if rule is nil.
func rulePatch(name string, rule *api.Rule) (json.RawMessage, error) {
	rules := map[string]*ruleReplacement{name: nil}
	if rule != nil {
		rules[name] = replacementOf(*rule)
	}
	return encode(map[string]any{"search": map[string]any{"rules": rules}})
}

// ruleReplacement is an api.Rule whose unset fields are encoded as null, because a JSON Merge Patch keeps those that it omits.
type ruleReplacement struct {
	Query  *string    `json:"query"`
	Match  *string    `json:"match"`
	Filter *string    `json:"filter"`
	From   *time.Time `json:"from"`
	Until  *time.Time `json:"until"`
	Pin    []api.Pin  `json:"pin"`
	Hide   []string   `json:"hide"`
	Boost  []string   `json:"boost"`
}

func replacementOf(rule api.Rule) *ruleReplacement {
	r := &ruleReplacement{Query: rule.Query, Pin: rule.Pin, Hide: rule.Hide, Boost: rule.Boost}
	if rule.Match != "" {
		r.Match = &rule.Match
	}
	if rule.Filter != "" {
		r.Filter = &rule.Filter
	}
	if !rule.From.IsZero() {
		r.From = &rule.From
	}
	if !rule.Until.IsZero() {
		r.Until = &rule.Until
	}
	return r
}
