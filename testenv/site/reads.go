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
	for range 2 {
		page, err := v.collection(products).Feed(v.ctx, query)
		if err != nil {
			return fmt.Errorf("read a personal feed: %w", err)
		}

		var impressions []client.Signal
		for _, result := range page.Results {
			// The ledger could not tell whether a signal preceded the deletion of its item.
			if !v.leavesToday(result.ID) {
				impressions = append(impressions, client.Signal{Item: result.ID, Type: "shown", User: query.User})
			}
		}
		if err := v.addSignals(products, impressions...); err != nil {
			return err
		}
		query.Next = page.Next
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
	return v.sendFromPage(request{method: http.MethodGet, path: "/search?collection=" + products + "&q=" + pick(v, furniture...)})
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

// checkScrolling follows the cursors of feeds, which must fill every page and repeat no item.
//
// A cursor guarantees that only while the ranking stays the same. So no client writes meanwhile, and the check allows for a member
// that is still renewing the data of its personal feeds.
func (s *site) checkScrolling() {
	newestUser := userID(s.firstUser() + s.plan.Users - 1)
	for _, query := range []client.RankQuery{{User: newestUser}, {Order: api.OrderScore}, {Order: api.OrderNew}, {Sort: "price:asc"}} {
		s.until("a feed without repeated items", func(ctx context.Context) error { return s.scroll(ctx, query) })
	}
}

func (s *site) scroll(ctx context.Context, query client.RankQuery) error {
	const pages, pageSize = 3, 10
	query.Limit = pageSize

	seen := map[string]bool{}
	for range pages {
		page, err := s.collection(products).Linearizable().Feed(ctx, query)
		if err != nil {
			return err
		}
		for _, result := range page.Results {
			seen[result.ID] = true
		}
		query.Next = page.Next
	}

	if len(seen) != pages*pageSize {
		return fmt.Errorf("%d pages of the feed %+v have %d different items", pages, query, len(seen))
	}
	return nil
}
