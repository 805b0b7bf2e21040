package data

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/testenv"
)

// groupsByValue scans the matches of r, and returns how many groups have each value of attribute.
func (m *market) groupsByValue(r listing, attribute string, groups map[string]string) map[string]int {
	r.Facets, r.Distinct, r.Selectable = nil, "", false
	r.Limit = len(m.attrs)
	all := m.search(r.SearchRequest)

	counts, counted := map[string]int{}, map[[2]string]bool{}
	for _, x := range all.Results[:*all.Matches] {
		for raw := range filter.Values(m.attrs[x.ID], attribute) {
			value, _, _ := entity.Value(raw)
			pair := [2]string{entity.Unescaped(value), groups[x.ID]}
			if !counted[pair] {
				counted[pair] = true
				counts[pair[0]]++
			}
		}
	}
	return counts
}

func TestFacets_CountEachGroupOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(21, 22))
	groups := m.stockVariants(random, 400)

	for range 200 {
		r := m.drawListing(random)
		r.Collection = drawn(random, bothCollections...)
		r.Distinct, r.FacetsCountGroups = "product", true
		r.Facets = []string{"brand", "stock", "product"}
		r.FacetLimit = api.MaxFacetLimit
		r.Limit = drawn(random, 0, 5)
		r.Selectable = random.IntN(2) == 0
		if r.Vector != nil && r.Text != "" {
			r.Boosts = nil // They make the candidates of a hybrid search depend on the limit, which the scan raises.
		}

		got := m.search(r.SearchRequest).Facets
		for _, attribute := range r.Facets {
			scanned := r
			if r.Selectable {
				scanned.Filter, _ = r.Filter.WithoutChoices(attribute)
			}
			if want := m.groupsByValue(scanned, attribute, groups); !maps.Equal(got[attribute], want) {
				t.Fatalf("%+v counts %s as\n%v, want\n%v", r, attribute, got[attribute], want)
			}
		}
	}
}

func TestFacets_KeepTheValuesWithTheMostGroups(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)

	// Most items are red, but most products are blue.
	var records []command.Record
	for i := range 30 {
		records = append(records, itemOf(fmt.Sprint("red", i), map[string]any{"product": i % 2, "colour": "red"}))
	}
	for i := range 6 {
		records = append(records, itemOf(fmt.Sprint("blue", i), map[string]any{"product": i % 3, "colour": "blue"}))
	}
	m.write(records...)

	for _, c := range bothCollections {
		r := SearchRequest{FacetsCountGroups: true}
		r.Collection, r.Facets, r.FacetLimit = c, []string{"colour"}, 1
		if page := m.search(r); page.Facets["colour"]["red"] != 30 || !slices.Equal(page.Ignored, []string{"facet_count"}) {
			t.Errorf("without distinct, %s has the facets %v and ignores %v", c, page.Facets, page.Ignored)
		}

		r.Distinct = "product"
		if page := m.search(r); !maps.Equal(page.Facets["colour"], map[string]int{"blue": 3}) || page.Ignored != nil {
			t.Errorf("%s has the facets %v and ignores %v", c, page.Facets, page.Ignored)
		}

		r.FacetQuery.Attribute, r.FacetQuery.Typed = "colour", "r"
		if page := m.search(r); !maps.Equal(page.Facets["colour"], map[string]int{"red": 2}) {
			t.Errorf("a facet search in %s finds %v", c, page.Facets)
		}
	}
}

func TestFacets_EstimateVeryManyGroupsOnlyAcrossShards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const products, variants, tags = 600, 3, 40
	m := newMarket(t, ident.Eager)
	allTags := make([]int, tags)
	for i := range allTags {
		allTags[i] = i
	}
	var records []command.Record
	for i := range products * variants {
		records = append(records, itemOf(fmt.Sprint("v", i), map[string]any{"product": i / variants, "tags": allTags}))
	}
	records = append(records, itemOf("rare", map[string]any{"product": "rare", "tags": "rare"}))
	for part := range slices.Chunk(records, 500) {
		m.write(part...)
	}

	r := SearchRequest{FacetsCountGroups: true}
	r.Distinct, r.Facets = "product", []string{"tags"}
	for i := range api.MaxFacets - 1 { // The facets share the limit.
		r.Facets = append(r.Facets, fmt.Sprint("other", i))
	}
	for collection, margin := range map[string]int{"whole": 0, "parts": products / 10} {
		r.Collection = collection
		page := m.search(r)
		counts := page.Facets["tags"]
		isEstimate := slices.Contains(page.Truncated, api.TruncatedGroups)
		if counts["0"] < products-margin || counts["0"] > products+margin || counts["rare"] != 1 || isEstimate != (margin > 0) {
			t.Errorf("%s counts %d products and %d rare ones, and reports %v", collection, counts["0"], counts["rare"], page.Truncated)
		}
	}
}

func TestFacets_DoNotCountGroupsInShardsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Baseline)
	r := SearchRequest{FacetsCountGroups: true}
	r.Distinct, r.Facets = "product", []string{"colour"}

	for _, c := range bothCollections {
		r.Collection = c
		_, _, err := m.entry.Search(context.Background(), r)
		if _, isRefused := errors.AsType[*membership.CapabilityMissingError](err); isRefused != (c == "parts") {
			t.Errorf("%s: %v", c, err)
		}
	}
}
