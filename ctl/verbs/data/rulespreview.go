package data

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// maxPreviewLimit is the length of the longest page whose positions and marks fit in their columns.
const maxPreviewLimit = 100

// previewFlags holds the flags that choose the page on which a rule is previewed.
type previewFlags struct {
	query, filter, distinct, at string
	limit                       int
	isGiven                     func(flag string) bool
}

func (o *previewFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.query, "preview-query", "", "preview the search for these `words` instead of the rule's")
	flags.StringVar(&o.filter, "preview-filter", "", "preview the search with this `filter` instead of the rule's")
	flags.StringVar(&o.at, "at", "", "preview with the rules that are in force at this `time` (default: now, or when the rule begins)")
	flags.StringVar(&o.distinct, "distinct", "", "preview only the best item with each value of this `attribute`, such as product")
	flags.IntVar(&o.limit, "limit", 10, fmt.Sprintf("preview this many results, up to %d", maxPreviewLimit))
	kit.FlagWords(cmd, "at", "now", "tomorrow")
	o.isGiven = flags.Changed
}

// pageFor returns the page that shows what rule does, without its results.
func (o *previewFlags) pageFor(rule api.Rule, now time.Time) (p rulePreview, err error) {
	if o.limit < 1 || o.limit > maxPreviewLimit {
		return p, kit.BadArgument(fmt.Sprintf("--limit is %d; expected 1 to %d", o.limit, maxPreviewLimit))
	}

	p = rulePreview{Query: o.query, Filter: o.filter, Distinct: o.distinct, Limit: o.limit}
	if !o.isGiven("preview-query") && rule.Query != nil {
		p.Query = *rule.Query
	}
	if !o.isGiven("preview-filter") {
		p.Filter = rule.Filter
	}

	p.At, err = parseRuleTime("--at", o.at, now)
	if p.At.IsZero() && stateOf(rule, now) == ruleScheduled {
		p.At = rule.From.UTC()
	}
	return p, err
}

// rulePreview is the first page of a search, before and after a change to a rule.
type rulePreview struct {
	Query    string      `json:"query"`
	Filter   string      `json:"filter,omitempty"`
	Distinct string      `json:"distinct,omitempty"`
	Limit    int         `json:"limit"`
	At       time.Time   `json:"at,omitzero"` // decides which rules are in force; left out: now
	Before   previewPage `json:"before"`
	After    previewPage `json:"after"`
}

// previewPage is one side of a preview.
type previewPage struct {
	Rules   []string        `json:"rules"` // those that apply, in order of precedence
	Results []previewResult `json:"results"`

	answer api.SearchAnswer
}

// previewResult is an item on a previewed page.
type previewResult struct {
	ID       string `json:"id"`
	Title    string `json:"title,omitempty"`
	PinnedBy string `json:"pinned_by,omitempty"` // the name of a rule
	// Mark is pinned, hidden, out, new, "up N" or "down N". It is left out if the item keeps its position.
	Mark string `json:"mark,omitempty"`
}

// position returns the position of the item with this id, from 1, or 0 if it is not on the page.
func (p previewPage) position(id string) int {
	return 1 + slices.IndexFunc(p.Results, func(r previewResult) bool { return r.ID == id })
}

// compare returns p with its results for two versions of the named rule. A nil version leaves the rule out.
func (s itemScope) compare(ctx context.Context, p rulePreview, name string, before, after *api.Rule) (_ rulePreview, err error) {
	p.Before, err = s.searchWith(ctx, p, name, before)
	if err != nil {
		return p, err
	}
	p.After, err = s.searchWith(ctx, p, name, after)
	if err != nil {
		return p, err
	}

	var hidden []string
	if after != nil && slices.Contains(p.After.Rules, name) {
		hidden = after.Hide
	}
	for i, r := range p.Before.Results {
		p.Before.Results[i].Mark = markBefore(r, p.After.position(r.ID), hidden)
	}
	for i, r := range p.After.Results {
		p.After.Results[i].Mark = markAfter(r, p.Before.position(r.ID), i+1)
	}
	return p, nil
}

// searchWith runs p's search with rule in place of the stored rule of that name.
func (s itemScope) searchWith(ctx context.Context, p rulePreview, name string, rule *api.Rule) (previewPage, error) {
	found, err := s.After(s.settings.Version).Search(ctx, api.SearchRequest{
		Q: p.Query, Filter: p.Filter, Distinct: p.Distinct, Limit: new(uint64(p.Limit)), Explain: true,
		Preview: &api.RulePreview{Rules: map[string]*api.Rule{name: rule}, At: p.At},
	})

	page := previewPage{Rules: append([]string{}, found.Rules...), Results: []previewResult{}, answer: found.SearchAnswer}
	for _, item := range found.Results {
		explanation := cmp.Or(item.Explanation, &api.SearchExplanation{})
		page.Results = append(page.Results, previewResult{ID: item.ID, Title: words.Title(item.Attrs), PinnedBy: explanation.Rule})
	}
	return page, err
}

// markBefore returns the mark of r on the earlier page. to is its position on the later page, or 0 if it has none.
func markBefore(r previewResult, to int, hidden []string) string {
	switch {
	case slices.Contains(hidden, r.ID):
		return "hidden"
	case r.PinnedBy != "":
		return "pinned"
	case to == 0:
		return "out"
	}
	return ""
}

// markAfter returns the mark of r, which has the position to on the later page. from is its earlier position, or 0 if it had none.
func markAfter(r previewResult, from, to int) string {
	switch {
	case r.PinnedBy != "":
		return "pinned"
	case from == 0:
		return "new"
	case from > to:
		return fmt.Sprintf("up %d", from-to)
	case from < to:
		return fmt.Sprintf("down %d", to-from)
	}
	return ""
}
