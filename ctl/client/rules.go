package client

import (
	"cmp"
	"context"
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
	return c.patchRule(ctx, name, replacementOf(rule))
}

// DeleteRule deletes the merchandising rule called name. It succeeds even if the rule does not exist.
func (c *Collection[T]) DeleteRule(ctx context.Context, name string) (Written, error) {
	return c.patchRule(ctx, name, nil)
}

func (c *Collection[T]) patchRule(ctx context.Context, name string, patch *ruleReplacement) (Written, error) {
	if err := cmp.Or(api.CheckID("collection", c.name), api.CheckID("name", name)); err != nil {
		return Written{}, err
	}

	rules := map[string]*ruleReplacement{name: patch}
	body, err := encode(map[string]any{"search": map[string]any{"rules": rules}})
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
