package site

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// campaignWord is in every product's text. No other feature searches for it, so the rules do not disturb their checks.
const campaignWord = "guarantee"

func campaignOn(day int) string { return fmt.Sprint("campaign-", day) }

// featuredOn returns the product that a day's campaign pins in the named collection, and the one that it hides.
func (s *site) featuredOn(day int, collection string) (pinned, hidden string) {
	first := day % (smallItems - 1)
	if collection == products {
		first += s.firstItem() + s.replacedItems() // These outlast the next import too.
	}
	return itemID(first), itemID(first + 1)
}

// changeCampaign replaces yesterday's merchandising rule with today's.
func (s *site) changeCampaign() {
	for _, name := range []string{products, archive} {
		pinned, hidden := s.featuredOn(s.day, name)
		rule := api.Rule{Query: new(campaignWord), Pin: []api.Pin{{ID: pinned, Position: 1}}, Hide: []string{hidden}}
		_, err := s.collection(name).SetRule(s.t.Context(), campaignOn(s.day), rule)
		s.must(err)

		_, err = s.collection(name).DeleteRule(s.t.Context(), campaignOn(s.day-1))
		s.must(err)
	}
}

// readCampaignPage requests the campaign's results and a row of recommendations in one POST /multi.
func (v *visitor) readCampaignPage() error {
	backend := v.backend.Load() // A key rotation must not give the reads different clients.
	collection := client.NewCollection[product](backend, pick(v, products, archive))
	hits := collection.PrepareSearch(api.SearchRequest{
		Q: campaignWord, Match: api.MatchBest, Distinct: "title", Facets: []string{"brand"}, FacetCount: api.CountGroups,
	})
	picks := collection.PrepareFeed(client.RankQuery{User: v.user(), Limit: 3})

	if err := backend.Multi(v.ctx, hits, picks); err != nil {
		return err
	}
	return errors.Join(hits.Err, picks.Err)
}

// checkCampaign checks on each member that only today's rule applies, and that it pins and hides its products.
func (s *site) checkCampaign() {
	for _, name := range []string{products, archive} {
		pinned, hidden := s.featuredOn(s.day, name)
		wantMatches := len(s.ledger.scan(name, func(product) bool { return true })) - 1

		for _, m := range s.members {
			page := searchWhenIndexed[product](s, m, name, api.SearchRequest{Q: campaignWord})
			if !slices.Equal(page.Rules, []string{campaignOn(s.day)}) {
				s.fatalf("the rules %q apply in %s on %s, want only %s", page.Rules, name, m.name, campaignOn(s.day))
			}
			if *page.Matches != wantMatches {
				s.fatalf("the campaign in %s on %s has %d matches, want %d without %s", name, m.name, *page.Matches, wantMatches, hidden)
			}
			if first := page.Results[0].ID; first != pinned {
				s.fatalf("the campaign in %s on %s begins with %s, want %s", name, m.name, first, pinned)
			}
		}
	}
}
