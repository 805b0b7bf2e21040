//go:build soak

package compat

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/cluster"
)

var (
	drawnReads = flag.Int("reads", 1500, "how many requests are drawn for each collection and phase of the comparison of results")
	textsFile  = flag.String("texts", "", "gzipped JSON lines with a title and any other attributes, which replace the sample's films")
)

// comparedCollections says of each collection whether it is sharded.
var comparedCollections = map[string]bool{"whole": false, "parts": true}

// Searches and feeds give what the latest release gives for the same writes: the same items, scores, counts, facets, corrections,
// explanations and highlights, also on the following page.
func TestSoak_ReadsGiveTheResultsOfTheRelease(t *testing.T) {
	release := cluster.Start(t, Program(t, Latest, "tidald"), cluster.Options{})
	present := cluster.Start(t, cluster.Binary(t), cluster.Options{})
	random := rand.New(rand.NewPCG(1, 2))
	stock := readStock(t)

	for phase, records := range [][]document{stock.firstWrites(random), stock.laterWrites(random)} {
		for _, c := range []*cluster.Cluster{release, present} {
			load(t, c, records)
		}
		for _, name := range []string{"whole", "parts"} {
			t.Run(fmt.Sprint(name, " in phase ", phase+1), func(t *testing.T) {
				compareReads(t, release, present, name, func() (string, url.Values) { return stock.drawRead(random) })
			})
		}
	}
}

func compareReads(t *testing.T, release, present *cluster.Cluster, collection string, draw func() (route string, query url.Values)) {
	const mostReported = 10
	var withResults, differing int
	for range *drawnReads {
		route, query := draw()
		query.Set("collection", collection)
		want, got := readPages(t, release, route, query), readPages(t, present, route, query)
		if results, _ := want[0]["results"].([]any); len(results) > 0 {
			withResults++
		}
		if reflect.DeepEqual(got, want) {
			continue
		}

		t.Errorf("%s?%s\n%s", route, query.Encode(), firstDifference(got, want))
		differing++
		if differing == mostReported {
			t.FailNow()
		}
	}
	if withResults < *drawnReads/2 {
		t.Errorf("only %d of %d requests have results", withResults, *drawnReads)
	}
}

// readPages returns the first page of a request, and the second one if there is one, without what differs between two clusters.
func readPages(t *testing.T, c *cluster.Cluster, route string, query url.Values) []document {
	first := readPage(t, c, route, query)
	pages := []document{first}
	if next, ok := first["next"].(string); ok && !query.Has("offset") {
		query.Set("next", next)
		pages = append(pages, readPage(t, c, route, query))
		query.Del("next")
	}

	for _, page := range pages {
		normalize(page, query)
	}
	return pages
}

func readPage(t *testing.T, c *cluster.Cluster, route string, query url.Values) (page document) {
	status, body := send(t, http.MethodGet, c.Members[0].HTTP+route+"?"+query.Encode(), nil)
	if err := json.Unmarshal(body, &page); err != nil || status >= http.StatusTooManyRequests {
		t.Fatalf("%s?%s: status %d, %v: %.300s", route, query.Encode(), status, err, body)
	}
	return page
}

func normalize(page document, query url.Values) {
	page["next"] = page["next"] != nil
	for _, field := range []string{"applied_index", "lag_events", "served_by", "request_id", "member", "term"} {
		delete(page, field)
	}

	// Without words, a score decays with the clock.
	if decays := !strings.ContainsFunc(query.Get("q"), isNotSpace) || strings.HasPrefix(query.Get("q"), "-"); decays && !query.Has("like") {
		results, _ := page["results"].([]any)
		for _, result := range results {
			delete(result.(document), "score")
		}
	}

	// Shards spell a correction as the item of the earliest entry does, and two clusters divide a stream into entries differently.
	if corrections, ok := page["corrections"].(document); ok && comparedCollections[query.Get("collection")] {
		for word := range corrections {
			corrections[word] = true
		}
	}
}

func isNotSpace(r rune) bool { return r != ' ' }

func firstDifference(got, want []document) string {
	lines := func(pages []document) []string {
		text, _ := json.MarshalIndent(pages, "", " ") // They were decoded from JSON.
		return strings.Split(string(text), "\n")
	}

	const context = 6
	ours, theirs := lines(got), lines(want)
	at := 0
	for at < min(len(ours), len(theirs)) && ours[at] == theirs[at] {
		at++
	}
	around := func(all []string) string { return strings.Join(all[max(at-context, 0):min(at+context, len(all))], "\n") }
	return fmt.Sprintf("this version has\n%s\nand the release\n%s", around(ours), around(theirs))
}

// load writes records to both collections, and waits until they are indexed.
func load(t *testing.T, c *cluster.Cluster, records []document) {
	base := c.Members[0].HTTP
	for name, sharded := range comparedCollections {
		settings := document{"sharded": sharded, "search": document{"synonyms": synonyms}}
		c.Until("the collection "+name, func() error {
			_, err := c.Do(http.MethodPut, c.Members[0], "/collections/"+name, settings, nil)
			return err
		})

		for part := range slices.Chunk(records, 2000) {
			var lines bytes.Buffer
			for _, record := range part {
				record["collection"] = name
				if err := json.NewEncoder(&lines).Encode(record); err != nil {
					t.Fatal(err)
				}
			}
			_, body := send(t, http.MethodPost, base+"/ingest", &lines)
			if !bytes.Contains(body, []byte(`"done":true`)) || !bytes.Contains(body, []byte(`"refused":0`)) {
				t.Fatalf("ingest: %.1000s", body)
			}
		}
	}

	// Any holder of a shard may respond, and each indexes its own copy.
	for name := range comparedCollections {
		for _, m := range c.Members {
			c.Until("the index of "+name, func() error {
				return c.Get(m, "/search?q=a&limit=0&require=complete&consistency=linearizable&collection="+name, nil)
			})
		}
	}
}

func send(t *testing.T, method, address string, lines io.Reader) (status int, body []byte) {
	request, err := http.NewRequestWithContext(t.Context(), method, address, lines)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }() // It has been read.

	body, err = io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, body
}
