package shop

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
)

// Read is a query type.
type Read struct {
	Name string
	// Path generates a random path and query string for a GET request.
	Path func(s Shop, r *rand.Rand) string
}

// Reads lists all of the shop's query types.
var Reads = []Read{
	{"item", func(s Shop, r *rand.Rand) string { return Path("/items/"+ID(s.Any(r)), "consistency", "local") }},

	{"popular", always("/feed")},
	{"trending", always("/feed", "order", "trending")},
	{"new", always("/feed", "order", "new")},
	{"stocked", always("/feed", "filter", "stocked:true")},
	{"range", always("/feed", "filter", "price:20..30")},
	{"latest", always("/feed", "sort", "added:desc")},
	{"brand", func(_ Shop, r *rand.Rand) string {
		return Path("/feed", "filter", fmt.Sprint("brand:b", zipf(r, brands)))
	}},
	{"since", func(s Shop, _ *rand.Rand) string {
		return Path("/feed", "filter", fmt.Sprint("added>", added(s.Items-1000)))
	}},
	{"personal", func(s Shop, r *rand.Rand) string { return Path("/feed", "user", s.User(r)) }},
	{"mine", func(s Shop, r *rand.Rand) string { return Path("/feed", "user", s.User(r), "filter", "stocked:true") }},
	{"like", func(s Shop, r *rand.Rand) string { return Path("/feed", "like", s.Popular(r)) }},

	{"common", func(_ Shop, r *rand.Rand) string { return Path("/search", "q", vocabulary()[r.IntN(20)]) }},
	{"rare", func(_ Shop, r *rand.Rand) string {
		return Path("/search", "q", vocabulary()[vocabularyWords/2+r.IntN(vocabularyWords/2)])
	}},
	{"two", func(s Shop, r *rand.Rand) string { return Path("/search", "q", strings.Join(s.title(r)[:2], " ")) }},
	{"prefix", func(s Shop, r *rand.Rand) string { return Path("/search", "q", s.title(r)[0][:3]) }},
	{"typo", func(s Shop, r *rand.Rand) string {
		title := s.title(r)
		return Path("/search", "q", title[0][:3]+"x"+title[0][4:]+" "+title[1])
	}},
	{"facets", wordWith("facets", "brand,category")},
	{"sorted", wordWith("sort", "price:asc")},
	{"filtered", wordWith("filter", "stocked:true,price:20..30")},
	{"browse", func(_ Shop, r *rand.Rand) string {
		return Path("/search", "filter", fmt.Sprint("category:c", zipf(r, categories)), "facets", "brand", "sort", "price:asc")
	}},
}

// Path returns route with a query string that selects the shop's collection. pairs holds alternating
// parameter names and values.
func Path(route string, pairs ...string) string {
	query := url.Values{"collection": {Collection}}
	for pair := range slices.Chunk(pairs, 2) {
		query.Set(pair[0], pair[1])
	}
	return route + "?" + query.Encode()
}

func always(route string, pairs ...string) func(Shop, *rand.Rand) string {
	return func(Shop, *rand.Rand) string { return Path(route, pairs...) }
}

// wordWith returns a generator of one-word title searches with the extra parameter name=value.
func wordWith(name, value string) func(Shop, *rand.Rand) string {
	return func(s Shop, r *rand.Rand) string { return Path("/search", "q", s.title(r)[0], name, value) }
}

func (s Shop) title(r *rand.Rand) []string { return strings.Fields(ItemAt(s.Any(r)).Title) }
