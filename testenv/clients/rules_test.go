//go:build soak && linux

package clients

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The client replaces one rule, deletes another, and leaves the third alone. It reads with and without them, and then creates
// a second collection from the settings of the first.
func (b bed) rules(t *testing.T) {
	other := api.Rule{Query: new("kettle"), Hide: []string{"i0"}}
	before := map[string]api.Rule{
		"sale":  {Query: new("cup"), Match: api.RuleContains, From: saleEnd().AddDate(-1, 0, 0), Boost: []string{"kind:cup^2"}},
		"old":   {Filter: "kind:mug", Hide: []string{"7"}},
		"other": other,
	}

	b.each(t, b.plain, api.Schema{Search: &api.SearchSettings{Rules: before}}, func(t *testing.T, d driver, shop *collection, k task) {
		var mugs []client.Item[map[string]any]
		for _, id := range []string{"5", "6", "7"} {
			mugs = append(mugs, client.Item[map[string]any]{ID: id, Attrs: map[string]any{"kind": "mug"}})
		}
		_, err := shop.PutItems(t.Context(), mugs)
		must(t, err)

		k.Do = "rules"
		r := d.run(t, k)

		// Only the first search and the first feed use the rule that pins 7.
		if want := []string{"7", "7", "5", "5", "5", "5"}; r.Error != "" || !slices.Equal(r.Outcomes, want) {
			t.Errorf("got %+v, want the outcomes %q", r, want)
		}
		if want := []string{"other", "sale"}; !slices.Equal(r.Rules, want) {
			t.Errorf("the client lists the rules %q, want %q", r.Rules, want)
		}

		want := map[string]api.Rule{"sale": sale(), "other": other}
		for _, name := range []string{k.Collection, k.Collection + " twin"} {
			got, err := b.plain.collection(t, name).Linearizable().Rules(t.Context())
			must(t, err)
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s has the rules %+v, want %+v", name, got, want)
			}
		}
	})
}

func saleEnd() time.Time { return time.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC) }

// sale returns the rule that each client sets.
func sale() api.Rule {
	return api.Rule{Filter: "kind:mug", Until: saleEnd(), Pin: []api.Pin{{ID: "7", Position: 1}}, Hide: []string{"6"}}
}

func rulesInGo(ctx context.Context, c *client.Client, k task, r *report) error {
	shop := client.NewCollection[map[string]any](c, k.Collection)
	if _, err := shop.SetRule(ctx, "sale", sale()); err != nil {
		return err
	}
	written, err := shop.DeleteRule(ctx, "old")
	if err != nil {
		return err
	}
	if written.Index == 0 {
		return errors.New("DeleteRule returned no index")
	}

	shop = shop.After(written.Index)
	rules, err := shop.Rules(ctx)
	if err != nil {
		return err
	}
	r.Rules = slices.Sorted(maps.Keys(rules))

	r.Outcomes, err = firstMugsInGo(ctx, c, shop)
	if err != nil {
		return err
	}

	settings, err := shop.Settings(ctx)
	if err != nil {
		return err
	}
	_, err = client.NewCollection[map[string]any](c, k.Collection+" twin").Declare(ctx, api.Schema{Search: &settings.Search})
	return err
}

// firstMugsInGo returns the first result of two reads with the rules, and of four without the rule "sale".
func firstMugsInGo(ctx context.Context, c *client.Client, shop *collection) ([]string, error) {
	search := api.SearchRequest{Filter: "kind:mug", Require: api.RequireComplete}
	plainSearch := search
	plainSearch.Rules = api.RulesOff
	preview := search
	preview.Preview = &api.RulePreview{Rules: map[string]*api.Rule{"sale": nil}}

	feed := client.RankQuery{Filter: "kind:mug", Complete: true}
	plainFeed := feed
	plainFeed.NoRules = true

	ruled := shop.PrepareSearch(search)
	ruledFeed := shop.PrepareFeed(feed)
	plainInMulti := shop.PrepareFeed(plainFeed)
	multiErr := c.Multi(ctx, ruled, ruledFeed, plainInMulti)

	found, searchErr := shop.Search(ctx, plainSearch)
	ranked, feedErr := shop.Feed(ctx, plainFeed)
	previewed, previewErr := shop.Search(ctx, preview)
	if err := errors.Join(multiErr, ruled.Err, ruledFeed.Err, plainInMulti.Err, searchErr, feedErr, previewErr); err != nil {
		return nil, err
	}

	return []string{
		ruled.Page.Results[0].ID, ruledFeed.Page.Results[0].ID, plainInMulti.Page.Results[0].ID,
		found.Results[0].ID, ranked.Results[0].ID, previewed.Results[0].ID,
	}, nil
}
