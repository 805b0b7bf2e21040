//go:build soak

package compat

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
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

// Searches and feeds give what the latest release gives: the same items, scores, counts, facets, corrections, explanations and highlights,
// also on the following page.
//
// The two programs take turns on the same directories, and each writes once. Two clusters could not be compared, because ties between
// shards depend on how a stream was divided into entries, and personal feeds on the salt of a cluster.
func TestSoak_ReadsGiveTheResultsOfTheRelease(t *testing.T) {
	programs := []string{Program(t, Latest, "tidald"), cluster.Binary(t)}
	options := cluster.Options{Dir: t.TempDir()}
	random := rand.New(rand.NewPCG(1, 2))
	stock := readStock(t)

	// The release activates all its capabilities, and this version must then activate no further ones.
	c := cluster.Start(t, programs[0], options)
	options.Env = []string{"TIDAL_HOLD_UPGRADE=true"}

	for phase, records := range [][]document{stock.firstWrites(random), stock.laterWrites(random)} {
		load(t, c, records)
		reads := drawReads(stock, random)
		writers := readAll(t, c, reads)

		c.Stop()
		c = cluster.Start(t, programs[1-phase], options)
		others := readAll(t, c, reads)

		if phase == 0 {
			compareReads(t, reads, others, writers)
		} else {
			compareReads(t, reads, writers, others)
		}
	}
}

type drawnRead struct {
	route string
	query url.Values
}

func drawReads(from *stock, random *rand.Rand) (reads []drawnRead) {
	for _, collection := range slices.Sorted(maps.Keys(comparedCollections)) {
		for range *drawnReads {
			route, query := from.drawRead(random)
			query.Set("collection", collection)
			reads = append(reads, drawnRead{route, query})
		}
	}
	return reads
}

// readAll returns the pages of each read, once all items are indexed.
func readAll(t *testing.T, c *cluster.Cluster, reads []drawnRead) (pages [][]document) {
	// Any holder of a shard may respond, and each indexes its own copy.
	for name := range comparedCollections {
		for _, m := range c.Members {
			c.Until("the index of "+name, func() error {
				return c.Get(m, "/search?q=a&limit=0&require=complete&consistency=linearizable&collection="+name, nil)
			})
		}
	}

	for _, read := range reads {
		pages = append(pages, readPages(t, c, read.route, read.query))
	}
	return pages
}

func compareReads(t *testing.T, reads []drawnRead, present, release [][]document) {
	const mostReported = 10
	var withResults, personal, differing int
	for i, read := range reads {
		got, want := present[i], release[i]
		if results, _ := want[0]["results"].([]any); len(results) > 0 {
			withResults++
		}
		if want[0]["order"] == "personal" {
			personal++
		}
		if reflect.DeepEqual(got, want) {
			continue
		}

		t.Errorf("%s?%s\n%s", read.route, read.query.Encode(), firstDifference(got, want))
		differing++
		if differing == mostReported {
			t.FailNow()
		}
	}

	if withResults < len(reads)/2 || personal == 0 {
		t.Errorf("of %d requests, only %d have results, and %d are personal", len(reads), withResults, personal)
	}
}

// readPages returns the first page of a request, and the second one if there is one, without what differs from one moment to the next.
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

// readPage repeats a request that a shard has responded to too late, as on a busy machine.
func readPage(t *testing.T, c *cluster.Cluster, route string, query url.Values) (page document) {
	path := route + "?" + query.Encode()
	c.Until(path, func() error {
		page = nil
		status, body := send(t, http.MethodGet, c.Members[0].HTTP+path, nil)
		if err := json.Unmarshal(body, &page); err != nil {
			t.Fatalf("%s: status %d, %v: %.300s", path, status, err, body)
		}
		if status >= http.StatusTooManyRequests || page["degraded"] == true {
			return fmt.Errorf("status %d: %.300s", status, body)
		}
		return nil
	})
	return page
}

func normalize(page document, query url.Values) {
	page["next"] = page["next"] != nil
	for _, field := range []string{"age_ms", "applied_index", "lag_events", "served_by", "request_id", "member", "term"} {
		delete(page, field)
	}

	// The wording of an error may change.
	delete(page, "title")
	delete(page, "detail")

	// Without words, a score decays with the clock.
	hasWords := strings.ContainsFunc(query.Get("q"), isNotSpace) && !strings.HasPrefix(query.Get("q"), "-")
	if !hasWords && page["order"] != "like" && page["order"] != "personal" {
		results, _ := page["results"].([]any)
		for _, result := range results {
			delete(result.(document), "score")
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
	around := func(all []string) string {
		return strings.Join(all[max(at-context, 0):min(at+context, len(all))], "\n")
	}
	return fmt.Sprintf("this version has\n%s\nand the release\n%s", around(ours), around(theirs))
}

// load writes records to both collections.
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
}

func send(t *testing.T, method, address string, lines io.Reader) (status int, body []byte) {
	request, err := http.NewRequestWithContext(t.Context(), method, address, lines)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	request.Header.Set("Accept-Encoding", "identity") // Compressing the metrics would distort the allocations that they report.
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
