package operator

import (
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// campaignQuery returns the words for which the named rule applies. Every item has the first of them.
func campaignQuery(rule string) string { return "plain campaign" + rule }

// settledRows returns the rows of one kind that the cluster had at the last checkpoint, in a stable order.
func (x *crossing) settledRows(kind string) []expect.Row {
	ofKind := x.checkpoints[len(x.checkpoints)-1].rows.Only(func(row expect.Row) bool { return row.Kind == kind })
	return slices.SortedFunc(maps.Keys(ofKind), func(a, b expect.Row) int { return strings.Compare(a.String(), b.String()) })
}

// setRule creates or replaces a merchandising rule that pins one item and hides another.
func (x *crossing) setRule(r *rand.Rand) *command {
	rule := expect.Row{Collection: oneOf(r, allCollections()...), Kind: expect.KindRule, Item: x.workload.newID()}
	if len(x.rules) > 0 && r.IntN(3) == 0 {
		rule = oneOf(r, x.rules...)
	}

	items := slices.DeleteFunc(x.settledRows(api.KindItem), func(row expect.Row) bool { return row.Collection != rule.Collection })
	if len(items) < 2 {
		return nil
	}
	chosen := r.Perm(len(items))
	rule.Pinned = items[chosen[0]].Item
	rule.Hidden = items[chosen[1]].Item
	x.rules = append(x.rules, rule)

	c := newCommand("rules set", rule.Item, "--collection", rule.Collection, "--query", campaignQuery(rule.Item),
		"--pin", rule.Pinned+":1", "--hide", rule.Hidden, "--replace", "--yes")
	c.begin = func(by expect.Source) func(expect.Outcome) {
		isReplaced := func(row expect.Row) bool { return expect.OfRule(rule.Collection, rule.Item)(row) && row != rule }
		endDeletion := x.deleting(isReplaced)(by)
		endWrite := x.writing(rule)(by)

		return func(outcome expect.Outcome) {
			endDeletion(outcome)
			endWrite(outcome)
		}
	}
	return c
}

// removeRule removes a rule that an operator has tried to set, and which may no longer exist.
func (x *crossing) removeRule(r *rand.Rand) *command {
	if len(x.rules) == 0 {
		return nil
	}

	rule := oneOf(r, x.rules...)
	c := newCommand("rules remove", rule.Item, "--collection", rule.Collection, "--yes")
	c.begin = x.deleting(expect.OfRule(rule.Collection, rule.Item))
	return c
}

// beginCampaigns sets the first rules, so that they also cross the features of histories that have no step for rules.
func (x *crossing) beginCampaigns() {
	r := rand.New(rand.NewPCG(x.history.Seed, 6))
	for range allCollections() {
		if c := x.setRule(r); c != nil {
			x.runAndCheck(c)
		}
	}
}

// checkRules checks on each member that the rules among rows take effect, and that a pin shows a token no item that it may not see.
func (x *crossing) checkRules(rows expect.Rows, tags []string) {
	endpoints := x.servingEndpoints()
	for rule := range rows.Only(func(row expect.Row) bool { return row.Kind == expect.KindRule }) {
		serial, _ := serialOf(rule.Pinned)
		exists := rows[expect.Row{Collection: rule.Collection, Kind: api.KindItem, Item: rule.Pinned}] > 0
		isVisible := exists && isShown(serial) && !x.bare[rule.Pinned]

		for _, endpoint := range endpoints {
			x.checkCampaign(apiKey, endpoint, rule, exists, tags)
			if x.tokenMaySearch(rule.Collection) {
				x.checkCampaign(browserToken(), endpoint, rule, isVisible, tags)
			}
		}
	}
}

// tokenMaySearch reports whether the browser's token can use words in the named collection. It cannot if the collection searches
// an attribute that the token may not see.
func (x *crossing) tokenMaySearch(collection string) bool {
	settings, _, err := x.currentClient().CurrentCollection(x.t.Context(), collection)
	_, searchesSecret := settings.Search.Fields["secret"]
	return err == nil && !searchesSecret && slices.Contains(limitedCollections(), collection)
}

// checkCampaign checks that rule applies to its search, which lacks the hidden item. The pinned item must come first if isPinned
// is set, and be absent otherwise.
func (x *crossing) checkCampaign(key, endpoint string, rule expect.Row, isPinned bool, tags []string) {
	query := url.Values{"collection": {rule.Collection}, "q": {campaignQuery(rule.Item)}, "limit": {"1000"}, "require": {api.RequireComplete}}
	address := endpoint + "/search?" + query.Encode()
	got := x.readComplete(key, address)

	var page api.SearchAnswer
	applies := got.decode(&page) && slices.Equal(page.Rules, []string{rule.Item})
	positionOf := func(id string) int {
		return slices.IndexFunc(page.Results, func(result api.SearchItem) bool { return result.ID == id })
	}

	wantPinnedAt := -1
	if isPinned {
		wantPinnedAt = 0
	}
	if !applies || positionOf(rule.Pinned) != wantPinnedAt || positionOf(rule.Hidden) >= 0 {
		x.violate(TrueReports, "a search with a rule", tags, "GET %s returns %.500s, which contradicts the %s", address, got.body, rule)
	}
}
