package main

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
)

const (
	peerMeilisearch = "Meilisearch"
	peerPostgres    = "PostgreSQL"
	peerPgvector    = "pgvector"
	peerFormer      = "earlier Tidal"
	peerSmaller     = "smaller Tidal"
	peerUnsteered   = "Tidal without steering"

	pageItems = 20
	// rowRequests is the number of requests that are generated for a row.
	rowRequests = 2000
)

// request is a GET of path, or a POST if it has a body. For PostgreSQL, see postgres.ids.
type request struct{ path, body string }

// row is one query type, which becomes a row in the results table.
type row struct {
	name, peer string
	// ask generates a request for Tidal and the equivalent request for the peer.
	ask func(r *rand.Rand, c *catalogue) (ours, theirs request)
}

// rows lists the query types. Vector search comes last, because personalized feeds would use the embeddings
// once they were loaded.
var rows = []row{
	{"words", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		return searches(strings.Join(titleWords(r, c)[:1+r.IntN(2)], " "))
	}},
	{"prefix", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		return searches(titleWords(r, c)[0][:3])
	}},
	{"typos", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		words := titleWords(r, c)
		at := 1 + r.IntN(len(words[0])-2)
		return searches(words[0][:at] + "q" + words[0][at+1:] + " " + words[1])
	}},
	{"facets", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		q := titleWords(r, c)[0]
		return page("/search", "q", q, "facets", "genre,brand"), meiliPage(object{"q": q, "facets": []string{"genre", "brand"}})
	}},
	{"narrow", peerMeilisearch, func(r *rand.Rand, _ *catalogue) (request, request) {
		brand := fmt.Sprint("b", brands/2+r.IntN(brands/2)) // each matches about 3 in 10,000 items
		return page("/feed", "filter", "brand:"+brand), meiliPage(object{"filter": "brand = " + brand})
	}},
	{"range", peerMeilisearch, func(r *rand.Rand, _ *catalogue) (request, request) {
		from := float64(r.IntN(91)) / 10 // a tenth of the items
		return page("/feed", "filter", fmt.Sprintf("rating:%.1f..%.1f", from, from+0.9)),
			meiliPage(object{"filter": fmt.Sprintf("rating %.1f TO %.1f", from, from+0.9)})
	}},
	{"sorted", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		q := titleWords(r, c)[0]
		return page("/search", "q", q, "sort", "price:asc"), meiliPage(object{"q": q, "sort": []string{"price:asc"}})
	}},
	{"circle", peerMeilisearch, func(r *rand.Rand, c *catalogue) (request, request) {
		q, at := titleWords(r, c)[0], drawPlace(r)
		return page("/search", "q", q, "near", fmt.Sprint(at.Lat, ",", at.Lng), "within", "25km"),
			meiliPage(object{"q": q, "filter": fmt.Sprintf("_geoRadius(%g, %g, 25000)", at.Lat, at.Lng)})
	}},
	{"nearest", peerMeilisearch, func(r *rand.Rand, _ *catalogue) (request, request) {
		at := drawPlace(r)
		return page("/feed", "near", fmt.Sprint(at.Lat, ",", at.Lng), "order", "near"),
			meiliPage(object{"sort": []string{fmt.Sprintf("_geoPoint(%g, %g):asc", at.Lat, at.Lng)}})
	}},
	{"feed", peerPostgres, func(*rand.Rand, *catalogue) (request, request) {
		return page("/feed"), request{path: fmt.Sprint("select id, score, attributes from items order by score desc limit ", pageItems)}
	}},
	{"personal", peerFormer, func(r *rand.Rand, c *catalogue) (request, request) {
		feed := page("/feed", "user", fmt.Sprint("u", r.IntN(c.users)))
		return feed, feed
	}},
	{"boosted-feed", peerUnsteered, func(r *rand.Rand, _ *catalogue) (request, request) {
		return steered(page("/feed"), mildBoosts(r))
	}},
	{"rare-feed", peerUnsteered, func(r *rand.Rand, _ *catalogue) (request, request) {
		return steered(page("/feed"), rareBoosts(r))
	}},
	{"boosted-words", peerUnsteered, func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), mildBoosts(r))
	}},
	{"rare-words", peerUnsteered, func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), rareBoosts(r))
	}},
	{"boosted-personal", peerUnsteered, func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/feed", "user", fmt.Sprint("u", r.IntN(c.users))), mildBoosts(r))
	}},
	{"rare-personal", peerUnsteered, func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/feed", "user", fmt.Sprint("u", r.IntN(c.users))), rareBoosts(r))
	}},
	{"personal-words", peerUnsteered, func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), url.Values{"order": {"personal"}, "user": {fmt.Sprint("u", r.IntN(c.users))}})
	}},
	{"vectors", peerPgvector, nil},
}

// mildBoosts doubles the score for 70% of the items, and halves it for one large brand.
func mildBoosts(r *rand.Rand) url.Values {
	return url.Values{"boost": {"rating>=3^2", fmt.Sprintf("brand:b%d^0.5", r.IntN(10))}}
}

// rareBoosts is the worst case for top-k pruning. The largest factor applies to only about 3 in 10,000 items,
// but must be allowed for in every score bound.
func rareBoosts(r *rand.Rand) url.Values {
	return url.Values{"boost": {"rating<3^0.1", fmt.Sprintf("brand:b%d^100", brands/2+r.IntN(brands/2))}}
}

// steered returns plain with and without the extra parameters in steering.
func steered(plain request, steering url.Values) (with, without request) {
	return request{path: plain.path + "&" + steering.Encode()}, plain
}

func titleWords(r *rand.Rand, c *catalogue) []string {
	return strings.Fields(c.items[r.IntN(len(c.items))].Title)
}

func searches(q string) (ours, theirs request) {
	return page("/search", "q", q), meiliPage(object{"q": q})
}

// page returns a Tidal request for one page of results. pairs holds alternating query parameter names and
// values.
func page(path string, pairs ...string) request {
	query := url.Values{"limit": {fmt.Sprint(pageItems)}}
	for pair := range slices.Chunk(pairs, 2) {
		query.Set(pair[0], pair[1])
	}
	return request{path: path + "?" + query.Encode()}
}

func meiliPage(search object) request {
	search["limit"] = pageItems
	return request{path: "/indexes/items/search", body: encode(search)}
}

func rowNames() string {
	var names []string
	for _, r := range rows {
		names = append(names, r.name)
	}
	return strings.Join(names, ", ") + ", or text for all but vectors"
}

// selectRows returns the rows named in the comma-separated list, in their standard order.
func selectRows(list string) ([]row, error) {
	names := strings.Split(list, ",")
	for _, name := range names {
		if name != "text" && !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
			return nil, fmt.Errorf("-rows has %q, which is none of %s", name, rowNames())
		}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		return !slices.Contains(names, r.name) && (r.peer == peerPgvector || !slices.Contains(names, "text"))
	}), nil
}
