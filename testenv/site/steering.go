package site

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The shop's stores lie along one meridian, 0.01° (1,112 m) apart.
const (
	stores     = "stores" // sharded
	storeCount = 12
	storeStep  = 0.01

	firstLatitude, storeLongitude = 52.5, 13.4
)

type location struct {
	Latitude  float64 `json:"latitude"`
	Longitude float64 `json:"longitude"`
}

func storeID(n int) string { return fmt.Sprint("store-", n) }

func (s *site) stores() *client.Collection[location] {
	return client.NewCollection[location](s.backend.Load(), stores)
}

func (s *site) createStores() {
	_, err := s.stores().Declare(s.t.Context(), api.Schema{Sharded: true})
	s.must(err)

	var items []client.Item[location]
	for n := range storeCount {
		items = append(items, client.Item[location]{ID: storeID(n), Attrs: location{firstLatitude + storeStep*float64(n), storeLongitude}})
		s.ledger.put(stores, storeID(n), product{}) // The ledger only tracks product attributes.
	}
	_, err = s.stores().PutItems(s.t.Context(), items)
	s.must(err)
}

// readSteered requests a personalized search, a boosted feed or a geo search for the nearest stores.
func (v *visitor) readSteered() (err error) {
	boosts := []string{client.Boost("price:..30", 2), client.Boost("brand:b3", 0.5)}
	collection := v.collection(pick(v, products, archive))
	switch v.random.IntN(3) {
	case 0:
		_, err = collection.Search(v.ctx, api.SearchRequest{Q: pick(v, furniture...), User: v.user(), Order: api.OrderPersonal, Boost: boosts})
	case 1:
		_, err = collection.Feed(v.ctx, client.RankQuery{User: v.user(), Boost: boosts})
	default:
		_, err = v.stores().Feed(v.ctx, client.RankQuery{Near: client.Near(firstLatitude, storeLongitude), Order: api.OrderNear, Limit: 3})
	}
	return err
}

// checkBoost checks that a strong boost ranks one brand's products above all other matches.
func (s *site) checkBoost() {
	word, brand := furniture[s.day%len(furniture)], fmt.Sprint("b", s.day%11)
	query := api.SearchRequest{Q: word, Boost: []string{client.Boost("brand:"+brand, 100)}}

	results := searchWhenIndexed[product](s, s.members[0], products, query).Results
	ofBrand := s.ledger.scan(products, func(p product) bool { return p.Brand == brand && strings.HasSuffix(p.Title, word) })
	for i, result := range results {
		if ofBrand[result.ID] != (i < len(ofBrand)) {
			s.fatalf("with a boost for the %d products of %s, place %d of a search for %q has %s", len(ofBrand), brand, i+1, word, result.ID)
		}
	}
}

// checkCircle checks that a radius filter around one store returns the nearby stores, closest first, on every
// member.
func (s *site) checkCircle() {
	const centre = 5
	query := api.SearchRequest{Near: client.Near(firstLatitude+storeStep*(centre+0.25), storeLongitude), Within: "2km", Order: api.OrderNear}
	want := []string{storeID(centre), storeID(centre + 1), storeID(centre - 1), storeID(centre + 2)}

	for _, m := range s.members {
		var got []string
		for _, result := range searchWhenIndexed[location](s, m, stores, query).Results {
			got = append(got, result.ID)
		}
		if !slices.Equal(got, want) {
			s.fatalf("the stores within 2 km are %v on %s, want %v", got, m.name, want)
		}
	}
}
