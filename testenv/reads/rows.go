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
	peerBare        = "a bare net/http handler"
	peerFormer      = "earlier Tidal"
	peerSmaller     = "smaller Tidal"
	peerUnsteered   = "Tidal without steering"
	peerEstablished = "an established user"
	peerSeparate    = "separate requests"
	peerItemFacets  = "facets that count items"
	peerUnruled     = "rules=off"
	peerUnmoved     = "Tidal without moves"

	pageItems = 20
	// rowRequests is the number of requests that are generated for a row.
	rowRequests = 2000
)

// request is a GET of path, or a POST if it has a body. For PostgreSQL, see postgres.ids.
type request struct {
	path, body string
	then       []request // sent after it, and measured as a part of it
}

// row is one query type, which becomes a row in the results table.
type row struct {
	name, peer string
	// ask generates a request for Tidal and the equivalent request for the peer.
	ask func(r *rand.Rand, c *catalogue) (ours, theirs request)

	needsVisitors bool // the row needs embeddings, first-time visitors and shoppers
	groups        bool // the row needs Meilisearch's index byBrand
	cold          bool // the row does not warm the caches
	moves         int  // the number of vehicles that move before each request
}

// loadsData reports whether r needs more data than the catalogue.
func (r row) loadsData() bool {
	return r.peer == peerPgvector || r.needsVisitors || r.moves > 0 || r.peer == peerUnruled
}

// rows lists the query types. The rows that load more data come last, so that it cannot affect the others.
var rows = []row{
	{name: "words", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return searches(strings.Join(titleWords(r, c)[:1+r.IntN(2)], " "))
	}},
	{name: "prefix", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return searches(titleWords(r, c)[0][:3])
	}},
	{name: "typos", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		words := titleWords(r, c)
		at := 1 + r.IntN(len(words[0])-2)
		return searches(words[0][:at] + "q" + words[0][at+1:] + " " + words[1])
	}},
	{name: "facets", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		q := titleWords(r, c)[0]
		return page("/search", "q", q, "facets", "genre,brand"), meiliPage(object{"q": q, "facets": []string{"genre", "brand"}})
	}},
	{name: "facet-search", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		q, typed := titleWords(r, c)[0], fmt.Sprint("b", 1+r.IntN(9))
		ours := url.Values{"q": {q}, "facet_query": {"brand:" + typed}, "limit": {"0"}}
		theirs := object{"q": q, "facetName": "brand", "facetQuery": typed}
		return request{path: "/search?" + ours.Encode()}, request{path: "/indexes/items/facet-search", body: encode(theirs)}
	}},
	{name: "snippets", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		q := titleWords(r, c)[0]
		return page("/search", "q", q, "fields", "title", "snippet", "about:10"), meiliPage(object{
			"q": q, "attributesToRetrieve": []string{"id", "title"},
			"attributesToCrop": []string{"about:10"}, "attributesToHighlight": []string{"about"},
		})
	}},
	{name: "distinct", peer: peerMeilisearch, groups: true, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		// Meilisearch counts the groups exactly only for a numbered page.
		q := titleWords(r, c)[0]
		theirs := object{"q": q, "page": 1, "hitsPerPage": pageItems}
		return page("/search", "q", q, "distinct", "brand"), request{path: byBrand + "/search", body: encode(theirs)}
	}},
	{name: "narrow", peer: peerMeilisearch, ask: func(r *rand.Rand, _ *catalogue) (request, request) {
		brand := fmt.Sprint("b", brands/2+r.IntN(brands/2)) // each matches about 3 in 10,000 items
		return page("/feed", "filter", "brand:"+brand), meiliPage(object{"filter": "brand = " + brand})
	}},
	{name: "range", peer: peerMeilisearch, ask: func(r *rand.Rand, _ *catalogue) (request, request) {
		from := float64(r.IntN(91)) / 10 // a tenth of the items
		return page("/feed", "filter", fmt.Sprintf("rating:%.1f..%.1f", from, from+0.9)),
			meiliPage(object{"filter": fmt.Sprintf("rating %.1f TO %.1f", from, from+0.9)})
	}},
	{name: "sorted", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		q := titleWords(r, c)[0]
		return page("/search", "q", q, "sort", "price:asc"), meiliPage(object{"q": q, "sort": []string{"price:asc"}})
	}},
	{name: "circle", peer: peerMeilisearch, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		q, at := titleWords(r, c)[0], drawPlace(r)
		return page("/search", "q", q, "near", fmt.Sprint(at.Lat, ",", at.Lng), "within", "25km"),
			meiliPage(object{"q": q, "filter": fmt.Sprintf("_geoRadius(%g, %g, 25000)", at.Lat, at.Lng)})
	}},
	{name: "nearest", peer: peerMeilisearch, ask: func(r *rand.Rand, _ *catalogue) (request, request) {
		at := drawPlace(r)
		return page("/feed", "near", fmt.Sprint(at.Lat, ",", at.Lng), "order", "near"),
			meiliPage(object{"sort": []string{fmt.Sprintf("_geoPoint(%g, %g):asc", at.Lat, at.Lng)}})
	}},
	{name: "feed", peer: peerPostgres, ask: func(*rand.Rand, *catalogue) (request, request) {
		return page("/feed"), request{path: fmt.Sprint("select id, score, attributes from items order by score desc limit ", pageItems)}
	}},
	{name: "bare-feed", peer: peerBare, ask: func(*rand.Rand, *catalogue) (request, request) {
		return page("/feed"), page("/feed")
	}},
	{name: "personal", peer: peerFormer, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		feed := page("/feed", "user", fmt.Sprint("u", r.IntN(c.users)))
		return feed, feed
	}},
	{name: "boosted-feed", peer: peerUnsteered, ask: func(r *rand.Rand, _ *catalogue) (request, request) {
		return steered(page("/feed"), mildBoosts(r))
	}},
	{name: "rare-feed", peer: peerUnsteered, ask: func(r *rand.Rand, _ *catalogue) (request, request) {
		return steered(page("/feed"), rareBoosts(r))
	}},
	{name: "boosted-words", peer: peerUnsteered, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), mildBoosts(r))
	}},
	{name: "rare-words", peer: peerUnsteered, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), rareBoosts(r))
	}},
	{name: "boosted-personal", peer: peerUnsteered, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/feed", "user", fmt.Sprint("u", r.IntN(c.users))), mildBoosts(r))
	}},
	{name: "rare-personal", peer: peerUnsteered, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/feed", "user", fmt.Sprint("u", r.IntN(c.users))), rareBoosts(r))
	}},
	{name: "personal-words", peer: peerUnsteered, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0]), url.Values{"order": {"personal"}, "user": {fmt.Sprint("u", r.IntN(c.users))}})
	}},
	{name: "multi", peer: peerSeparate, ask: keystroke},
	{name: "group-facets", peer: peerItemFacets, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(page("/search", "q", titleWords(r, c)[0], "distinct", "brand", "facets", "genre,rating"), url.Values{"facet_count": {"groups"}})
	}},
	{name: "cold-vectors", peer: peerPgvector, cold: true},
	{name: "vectors", peer: peerPgvector},
	{name: "category", peer: peerFormer, needsVisitors: true, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		feed := page("/feed", "user", fmt.Sprint("shopper", r.IntN(c.visitors())), "filter", fmt.Sprint("category:c", r.IntN(categories)))
		return feed, feed
	}},
	{name: "cold-visitor", peer: peerEstablished, needsVisitors: true, cold: true, ask: visitorAndUser},
	{name: "visitor", peer: peerEstablished, needsVisitors: true, ask: visitorAndUser},
	{name: "boosted-visitor", peer: peerUnsteered, needsVisitors: true, ask: func(r *rand.Rand, c *catalogue) (request, request) {
		return steered(visitorFeed(r, c), eightBoosts(r))
	}},
	{name: "moved-2", peer: peerUnmoved, moves: 2, ask: nearestVehicles},
	{name: "moved-20", peer: peerUnmoved, moves: 20, ask: nearestVehicles},
	{name: "idle-rules", peer: peerUnruled, ask: ruled("")},
	{name: "pins", peer: peerUnruled, ask: ruled(campaignFilter)},
}

// visitorAndUser returns the feeds of a first-time visitor and of an established user.
func visitorAndUser(r *rand.Rand, c *catalogue) (visitor, user request) {
	return visitorFeed(r, c), page("/feed", "user", fmt.Sprint("u", r.IntN(c.users)))
}

// keystroke returns the seven searches of a page with several refinement lists, as one call and as separate requests.
func keystroke(r *rand.Rand, c *catalogue) (together, separate request) {
	q := titleWords(r, c)[0]
	searches := []object{{"q": q, "limit": pageItems}}
	for _, attribute := range []string{"genre", "brand"} {
		for rating := range 3 {
			searches = append(searches, object{"q": q, "limit": 0, "facets": []string{attribute}, "filter": fmt.Sprint("rating>=", 3*rating)})
		}
	}

	var reads []object
	var requests []request
	for _, search := range searches {
		reads = append(reads, object{"route": "search", "params": search})
		requests = append(requests, request{path: "/search", body: encode(search)})
	}
	separate = requests[0]
	separate.then = requests[1:]
	return request{path: "/multi", body: encode(object{"requests": reads})}, separate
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
	return strings.Join(names, ", ") + ", or text for all before vectors"
}

// selectRows returns the rows named in the comma-separated list, in their standard order, or all rows if it
// is empty.
func selectRows(list string) ([]row, error) {
	if list == "" {
		return rows, nil
	}

	names := strings.Split(list, ",")
	for _, name := range names {
		if name != "text" && !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
			return nil, fmt.Errorf("-rows has %q, which is none of %s", name, rowNames())
		}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		return !slices.Contains(names, r.name) && (r.loadsData() || !slices.Contains(names, "text"))
	}), nil
}
