//go:build soak && linux

package files

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"testing"
	"time"
)

// checkAgainst asks a collection what an application would, and compares the results with the table.
func (m *member) checkAgainst(t *testing.T, collection string, table []product) {
	from, to := firstDay.Add(20*time.Hour), firstDay.Add(44*time.Hour)
	isAddedWithin := func(p product) bool { return !p.added.Before(from) && p.added.Before(to) }
	filters := map[string]func(product) bool{
		"added>=" + from.Format(time.RFC3339) + ",added<" + to.Format(time.RFC3339):   isAddedWithin,
		"added>=" + from.Format(time.DateTime) + ",added<" + to.Format(time.DateTime): isAddedWithin,

		"added>" + to.Format(time.RFC3339):          func(p product) bool { return p.added.After(to) },
		"added<" + from.Format(time.RFC3339):        func(p product) bool { return !p.added.IsZero() && p.added.Before(from) },
		"-added:*":                                  func(p product) bool { return p.added.IsZero() },
		"price:99.5..1200":                          func(p product) bool { return 9950 <= p.cents && p.cents <= 120_000 },
		"price<500 OR colours:red":                  func(p product) bool { return 0 < p.cents && p.cents < 50_000 || slices.Contains(p.colours, "red") },
		"-colours:*":                                func(p product) bool { return len(p.colours) == 0 },
		"colours:" + toJSON(colours[2]):             func(p product) bool { return slices.Contains(p.colours, colours[2]) },
		"-brand:" + strconv.QuoteToASCII(brands[0]): func(p product) bool { return p.brand != brands[0] },
	}
	for _, brand := range brands {
		filters["brand:"+toJSON(brand)] = func(p product) bool { return p.brand == brand }
	}
	for filter, holds := range filters {
		want := slices.DeleteFunc(slices.Clone(table), func(p product) bool { return !holds(p) })
		m.expect(t, collection, url.Values{"filter": {filter}, "sort": {"id:asc"}}, want)
	}

	for attribute, key := range map[string]func(product) int64{
		"price": func(p product) int64 { return int64(p.cents) },
		"added": func(p product) int64 { return max(p.added.UnixMilli(), 0) },
	} {
		for direction, sign := range map[string]int{"asc": 1, "desc": -1} {
			want := slices.Clone(table)
			slices.SortStableFunc(want, func(a, b product) int {
				missingLast := cmp.Compare(min(key(b), 1), min(key(a), 1))
				return cmp.Or(missingLast, sign*cmp.Compare(key(a), key(b)))
			})
			m.expect(t, collection, url.Values{"sort": {attribute + ":" + direction}}, want)
		}
	}

	counts := map[string]int{}
	for _, p := range table {
		for _, colour := range p.colours {
			counts[colour]++
		}
	}
	if got := m.search(t, collection, url.Values{"facets": {"colours"}}).Facets["colours"]; !maps.Equal(got, counts) {
		t.Errorf("the facet has %v, want %v", got, counts)
	}
}

func (m *member) expect(t *testing.T, collection string, query url.Values, want []product) {
	t.Helper()
	got := m.search(t, collection, query).Results
	if !slices.EqualFunc(got, want, func(r result, p product) bool { return r.ID == p.id }) {
		t.Errorf("%v finds %d items, and they are not the %d of the table in their order", query, len(got), len(want))
	}
}
