//go:build soak

package compat

import (
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The size of the collection "shop".
const (
	shopItems      = 4000
	shopCategories = 40
	shopUsers      = 300
	viewsPerUser   = 12
	dimensions     = 128
)

// everydayWords are common nouns. Most do not occur in the manual, so they show when a query expansion finds unrelated text.
var everydayWords = strings.Fields(`
	anchor ant apple apron bag ball basket bed beef beer bell belt bike boat book boot bottle bowl box bread
	brush cake candle car carpet cat chair cheese clock coat cup desk dog doll door dress egg fan fish flower
	fork game garden glass glove hammer hat honey horse ink island jacket jam key kettle knife ladder lamp lemon map
	meat milk mirror mug nail needle notebook onion orange oven pan paper pen piano pillow plate pot radio ring rope
	rug salt shirt shoe soap sock sofa soup spoon table tea tent toast tomato tool towel toy train wallet window`)

// manualQueries are searches that readers of the manual could make.
var manualQueries = []string{
	"restore a backup", "leader election", "rotate api key", "full disk", "rolling restart", "change feed", "import csv file",
	"renew certificates", "slow member", "sort by price", "delete a user", "lost shard", "exit code", "idempotency key",
}

// workload is a group of similar requests whose work is counted together.
type workload struct {
	name     trait
	requests []string // paths with their queries

	// comparesResults is false if the requests select more items than a client can list. Which items come first may change.
	comparesResults bool
}

func workloads() []workload {
	var prefixes, typos []string
	random := rand.New(rand.NewPCG(3, 4))
	for _, query := range manualQueries {
		prefixes = append(prefixes, query[:len(query)-2])
		typos = append(typos, mistype(random, query))
	}

	return []workload{
		{name: searchesEverydayWords, requests: manualSearches(everydayWords), comparesResults: true},
		{name: searchesSeveralWords, requests: manualSearches(manualQueries), comparesResults: true},
		{name: searchesPrefixes, requests: manualSearches(prefixes), comparesResults: true},
		{name: searchesTypos, requests: manualSearches(typos), comparesResults: true},
		{name: "category page with facets", requests: shopRequests("/search?filter=category:#&sort=price:asc&facets=brand"), comparesResults: true},
		{name: "filtered feed", requests: shopRequests("/feed?filter=category:#"), comparesResults: true},
		{name: filteredPersonalizedFeed, requests: shopRequests("/feed?user=regular#&filter=category:#"), comparesResults: true},
		{name: "personalized feed", requests: shopRequests("/feed?user=regular#")},
		{name: coldStartFeed, requests: shopRequests("/feed?user=visitor#")},
		{name: "similar items", requests: shopRequests("/feed?like=p#")},
	}
}

func manualSearches(queries []string) (requests []string) {
	for _, query := range queries {
		requests = append(requests, "/search?collection=manual&q="+strings.ReplaceAll(query, " ", "+"))
	}
	return requests
}

// shopRequests returns one request for each category, whose number replaces every # in the pattern.
func shopRequests(pattern string) (requests []string) {
	for n := range shopCategories {
		requests = append(requests, strings.ReplaceAll(pattern, "#", fmt.Sprint(n))+"&collection=shop")
	}
	return requests
}

var markdownHeading = regexp.MustCompile(`(?m)^#+ `)

// manualSections returns one item for each section of the manual of 0.5.0. That is real prose, and no later edit can change it.
func manualSections(t *testing.T) (items []document) {
	source := Source(t, Release050)
	err := fs.WalkDir(os.DirFS(source), "docs", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}

		for n, section := range markdownHeading.Split(readFile(t, source, name), -1)[1:] {
			title, text, _ := strings.Cut(section, "\n")
			items = append(items, document{"id": fmt.Sprint(name, ":", n), "title": title, "text": text})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return items
}

// loadWorkloadData creates the collections "manual" and "shop".
func (s *side) loadWorkloadData() {
	random := rand.New(rand.NewPCG(5, 6))
	sections := manualSections(s.t)

	s.mustRequest(http.MethodPut, "/collections/manual", document{})
	s.writeAll("/items", "manual", sections)

	s.mustRequest(http.MethodPut, "/collections/shop", document{})
	s.writeAll("/items", "shop", shopProducts(random, sections))
	s.writeAll("/embeddings", "shop", shopEmbeddings(random))
	s.writeAll("/signals", "shop", shopViews(random))
}

// shopProducts returns items whose texts are excerpts from sections, so that their word frequencies are realistic.
func shopProducts(random *rand.Rand, sections []document) (items []document) {
	var words []string
	for _, section := range sections {
		words = append(words, strings.Fields(section["text"].(string))...)
	}
	excerpt := func(length int) string {
		start := random.IntN(len(words) - length)
		return strings.Join(words[start:start+length], " ")
	}

	for n := range shopItems {
		items = append(items, document{
			"id": fmt.Sprint("p", n), "title": excerpt(3), "text": excerpt(30),
			"category": n % shopCategories, "brand": random.IntN(25), "price": random.IntN(500),
		})
	}
	return items
}

func shopEmbeddings(random *rand.Rand) (embeddings []document) {
	for n := range shopItems {
		vector := make([]int, dimensions)
		for i := range vector {
			vector[i] = random.IntN(199) - 99
		}
		embeddings = append(embeddings, document{"item": fmt.Sprint("p", n), "vector": vector})
	}
	return embeddings
}

// shopViews returns the signals of regular users, who prefer popular items, and of visitors who have viewed one unpopular item.
func shopViews(random *rand.Rand) (signals []document) {
	view := func(user string, item int) {
		signals = append(signals, document{"signal": "view", "user": user, "item": fmt.Sprint("p", item)})
	}

	for n := range shopUsers {
		for range viewsPerUser {
			view(fmt.Sprint("regular", n), int(shopItems*math.Pow(random.Float64(), 4)))
		}
	}
	for n := range shopCategories {
		view(fmt.Sprint("visitor", n), shopItems-1-n)
	}
	return signals
}

func (s *side) writeAll(route, collection string, records []document) {
	for batch := range slices.Chunk(inCollection(collection, records), 500) {
		s.mustRequest(http.MethodPost, route, batch)
	}
}

func (s *side) mustRequest(method, target string, body any) {
	if r := s.request(method, target, body); r.refusal != "" {
		s.t.Fatalf("%s %s: %s: %s", method, target, r.refusal, r.detail)
	}
}
