package site

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func pick[T any](v *visitor, choices ...T) T { return choices[v.random.IntN(len(choices))] }

func (v *visitor) scrollWithImpressions() error {
	query := client.RankQuery{User: v.user(), Limit: 3}
	var shown []string
	for range 2 {
		page, err := v.collection(products).Feed(v.ctx, query)
		if err != nil {
			return fmt.Errorf("read a personal feed: %w", err)
		}

		var impressions []client.Signal
		for _, result := range page.Results {
			if slices.Contains(shown, result.ID) {
				return fmt.Errorf("the feed of %s has %s twice", query.User, result.ID)
			}
			shown = append(shown, result.ID)

			// Skip items that are deleted today. The ledger cannot tell whether the signal or the deletion
			// came first.
			if !v.leavesToday(result.ID) {
				impressions = append(impressions, client.Signal{Item: result.ID, Type: "shown", User: query.User})
			}
		}
		if err := v.addSignals(products, impressions...); err != nil {
			return err
		}
		query.Next = page.Next
		if query.Next == "" {
			break
		}
	}
	return nil
}

func (v *visitor) search() error {
	word := pick(v, furniture...)
	query := pick(v,
		api.SearchRequest{Q: word, User: v.user(), Highlight: []string{"title"}},
		api.SearchRequest{Q: pick(v, materials...) + " " + word[:3]},
		api.SearchRequest{Q: "wardorbe"},
		api.SearchRequest{Q: word, Filter: "price:20..80", Sort: "price:asc", Facets: []string{"brand"}},
	)
	_, err := v.collection(pick(v, products, products, archive)).Search(v.ctx, query)
	return err
}

func (v *visitor) searchFromPage() error {
	return v.sendFromPage(v.user(), request{method: http.MethodGet, path: "/search?collection=" + products + "&q=" + pick(v, furniture...)})
}

func (v *visitor) readHomePage() error {
	name := pick(v, products, products, archive, plainCollection(v.random.IntN(plainCollections)))
	query := client.RankQuery{Order: pick(v, api.OrderScore, api.OrderTrending, api.OrderNew), Filter: pick(v, "", "price:..50")}
	_, err := v.collection(name).Feed(v.ctx, query)
	return err
}

func (v *visitor) readProductPage() error {
	item, err := v.collection(products).Linearizable().Item(v.ctx, v.item())
	if err != nil {
		return err
	}
	_, err = v.collection(products).After(item.Version).Feed(v.ctx, client.RankQuery{Like: []string{item.ID}})
	return err
}

// checkSearch compares a search on each member with a scan of the ledger.
func (s *site) checkSearch() {
	const pageSize, maxPrice = 1000, 70
	word := furniture[s.day%len(furniture)]
	query := api.SearchRequest{Q: word, Filter: fmt.Sprint("price:..", maxPrice), Limit: new(uint64(pageSize))}

	for _, name := range []string{products, archive, reviews} {
		want := s.ledger.scan(name, func(p product) bool { return strings.HasSuffix(p.Title, word) && p.Price <= maxPrice })
		for _, m := range s.members {
			var found []string
			for _, result := range searchWhenIndexed[product](s, m, name, query).Results {
				if !want[result.ID] || slices.Contains(found, result.ID) {
					s.fatalf("a search for %q in %s on %s has %s wrongly or twice", word, name, m.name, result.ID)
				}
				found = append(found, result.ID)
			}
			if len(found) != min(len(want), pageSize) {
				s.fatalf("a search for %q in %s on %s finds %d items, and a scan %d", word, name, m.name, len(found), len(want))
			}
		}
	}
}

func searchWhenIndexed[T any](s *site, m *member, name string, query api.SearchRequest) (page client.SearchPage[T]) {
	collection := client.NewCollection[T](s.connect(s.operatorKey, m.url), name).Linearizable()
	s.until("a complete search in "+name, func(ctx context.Context) (err error) {
		page, err = collection.Search(ctx, query)
		if err == nil && page.Degraded {
			return errors.New("the result is degraded")
		}
		return err
	})
	return page
}

// checkScrolling pages through feeds while sending an impression for each item. The impressions must not
// change the pages.
func (s *site) checkScrolling() {
	const pages, pageSize = 3, 10
	for i, query := range []client.RankQuery{{Order: api.OrderScore}, {Order: api.OrderNew}, {Sort: "price:asc"}} {
		query.User, query.Limit = fmt.Sprintf("scroller-%d-%d", s.day, i), pages*pageSize
		want, _ := s.readFeed(products, query)

		var got []string
		for query.Limit = pageSize; len(got) < len(want); {
			var ids []string
			ids, query.Next = s.readFeed(products, query)
			if len(ids) != pageSize {
				s.fatalf("after %v, the feed %+v has the page %v", got, query, ids)
			}
			got = append(got, ids...)
			s.signalAs(query.User, products, "shown", ids...)
		}
		if len(want) != pages*pageSize || !slices.Equal(got, want) {
			s.fatalf("the pages of the feed %+v are %v, want %v", query, got, want)
		}
	}
}

// checkRareVisitor checks that a user who clicks once every 200 days (nearly 30 half-lives) still gets a
// personalized feed.
func (s *site) checkRareVisitor() {
	const user, absence = "rare-visitor", 200
	for _, name := range []string{archive, plainCollection(0)} {
		if s.day > 1 {
			page, err := s.collection(name).Linearizable().Feed(s.t.Context(), client.RankQuery{User: user})
			s.must(err)
			if page.Order != api.OrderPersonal {
				s.fatalf("the feed of the rare visitor in %s has the order %s", name, page.Order)
			}
		}
		if s.day%absence == 1 {
			s.signalAs(user, name, "view", itemID(s.day/absence%smallItems))
		}
	}
}

func (s *site) readFeed(collection string, query client.RankQuery) (ids []string, next string) {
	page, err := s.collection(collection).Linearizable().Feed(s.t.Context(), query)
	s.must(err)
	for _, result := range page.Results {
		ids = append(ids, result.ID)
	}
	return ids, page.Next
}

func (s *site) signalAs(user, collection, typ string, items ...string) {
	var signals []client.Signal
	for _, item := range items {
		signals = append(signals, client.Signal{Item: item, Type: typ, User: user})
	}
	_, err := s.collection(collection).AddSignals(s.t.Context(), signals)
	s.must(err)
	for _, item := range items {
		s.acknowledged(collection, item, typ)
	}
}
