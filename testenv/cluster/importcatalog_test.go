package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

// shop is a collection into which texts are imported.
type shop struct {
	*importing
	name string
}

// load imports text as the file f.csv, and returns standard output.
func (s shop) load(exit int, kind, text, flags string, want ...string) string {
	s.t.Helper()
	s.write("f.csv", text)
	return s.run(exit, fmt.Sprintf("import %s f.csv --collection %s %s", kind, s.name, flags), want...)
}

// quiet imports text, and fails if there is a warning.
func (s shop) quiet(kind, text, flags string) {
	s.t.Helper()
	var answer struct{ Warnings []string }
	if out := s.load(0, kind, text, flags+" --yes -o json"); json.Unmarshal([]byte(out), &answer) != nil || len(answer.Warnings) > 0 {
		s.t.Errorf("%q has the warnings %q", text, answer.Warnings)
	}
}

func (s shop) has(id, attrs string) {
	s.t.Helper()
	if got := string(s.item(s.name, id).Attrs); got != attrs {
		s.t.Errorf("item %s is %s, want %s", id, got, attrs)
	}
}

// shops returns a function that runs a test with a collection of its own.
func shops(t *testing.T) func(name string, steps func(shop)) {
	shared := startImporting(t, 1)
	return func(name string, steps func(shop)) {
		t.Run(name, func(t *testing.T) {
			steps(shop{&importing{Cluster: shared.Cluster, t: t, network: shared.network}, name})
		})
	}
}

// listCounter counts the requests for pages of items.
type listCounter struct {
	http.RoundTripper
	pages atomic.Int64
}

func (c *listCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/items" {
		c.pages.Add(1)
	}
	return c.RoundTripper.RoundTrip(r)
}

func TestImport_KeepsACatalogueWhole(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const catalogue = "sku,title,price\na,Mug,10\nb,Vase,20\nc,Bowl,30\n"

	try("shopify", func(s shop) {
		const export = "Handle,Title,Option1 Value,Variant SKU,Variant Price,Image Src\n" +
			"scarf,Wool scarf,S,SC-S,30.00,a.jpg\nscarf,,L,SC-L,32.00,\nscarf,,,,,b.jpg\nmug,Mug,,MU,12.00,m.jpg\n"
		s.load(0, "items", export, "--id-column handle --yes", "2 continuation rows", "2 items in 4 rows: 2 new", "imported 2 items")
		s.has("scarf", `{"image src":"a.jpg","option1 value":"S","title":"Wool scarf","variant price":30,"variant sku":"SC-S","variants":[`+
			`{"image src":"a.jpg","option1 value":"S","variant price":30,"variant sku":"SC-S"},`+
			`{"option1 value":"L","variant price":32,"variant sku":"SC-L"},{"image src":"b.jpg"}]}`)
		s.load(0, "items", export, "--id-column variantsku --dry-run", `1 item (the first is "SC-L" on line 3): the column "title" is empty`)

		// The variants of a refused product do not take its place.
		s.load(exitcode.Partial, "items", strings.Replace(export, "30.00", "ask", 1), "--yes", `continues the item "scarf" of line 2, which is refused`, "imported 1 item into")
	})
	try("repeats", func(s shop) {
		s.load(0, "items", catalogue+"a,Cup,11\n", "--yes", `1 repeated id (the first is "a" on line 5)`, "imported 3 items")
		s.load(0, "embeddings", "sku,vector\na,1 2\na,2 1\n", "--yes", "1 repeated id", "imported 1 embedding into")
		s.load(0, "items", "ID,Name,Parent\n1,Hoodie,\n2,Hoodie - Red,id:1\n", "--dry-run", `1 variant (the first is "2" on line 3)`)
	})
	for name, sharded := range map[string]bool{"whole": false, "sharded": true} {
		try(name, func(s shop) {
			if _, err := s.Do("PUT", s.Members[0], "/collections/"+name, map[string]any{"sharded": sharded}, nil); err != nil {
				s.t.Fatal(err)
			}
			s.load(0, "items", catalogue, "--yes")
			const prices = "sku,price\na,11\nb,\n"
			s.load(0, "items", prices, "--replace --dry-run", `"title" from 2 items, "price" from 1 item`, "0 new, 2 existing")
			s.load(0, "items", prices, "--merge --yes", `an empty cell leaves "price" unchanged in 1 item`)
			s.has("a", `{"price":11,"title":"Mug"}`)
			s.has("b", `{"price":20,"title":"Vase"}`)

			const one = "sku,title,price\na,Mug,12\n"
			s.load(0, "items", one, "--delete-missing --dry-run -o json", `"missing": 2`)
			s.load(exitcode.Usage, "items", one, "--delete-missing --yes", "2 items missing from the file", "--confirm=2")
			s.load(exitcode.Usage, "items", one, "--delete-missing --confirm=1", "2 items missing from the file", "--confirm=1 does not match")
			s.load(exitcode.Refused, "items", one+"b,Vase,ask\n", "--delete-missing --confirm=2", "file_incomplete", "line 3")
			s.load(exitcode.Refused, "items", "sku,title\n", "--delete-missing --confirm=3", "file_incomplete")
			s.has("a", `{"price":11,"title":"Mug"}`)
			s.stdin = one
			s.run(0, "import items - --delete-missing --confirm=2 --collection "+name, "deleted 2 items")
			s.run(0, "import items - --delete-missing --confirm=2 --collection "+name, "imported 1 item into")
			if left := s.run(0, "items list -o name --collection "+name); left != "a\n" {
				s.t.Errorf("the items are %q, want a", left)
			}
			s.load(0, "items", "sku,price\na,1\n", "--replace --yes", "dropped attributes from 1 item")
		})
	}
	try("large", func(s shop) {
		var all strings.Builder
		for n := range 6000 {
			fmt.Fprintf(&all, "i%04d,Item,\n", n)
		}
		s.load(0, "items", "sku,title,zip\n"+all.String()+"z,Last,01234\n", "--yes")
		counter := &listCounter{RoundTripper: s.network}
		s.network = counter
		s.load(0, "items", "sku,zip\ni0001,12345\ni5999,12345\nnew,12345\n", "--replace --dry-run", "1 new, 2 existing", `"title" from 2 items`, `"zip":"12345"`)
		if n := counter.pages.Load(); n > 3 {
			s.t.Errorf("three rows were compared with %d pages of items", n)
		}
	})
}

func TestImport_ReadsLaterFilesLikeEarlierOnes(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	try("types", func(s shop) {
		s.load(0, "items", "sku;zip;tags;price;since\na;01234;x,y;0,5;13/04/2025\n", "--yes --list tags --list-separator ,")
		s.load(0, "items", "id;sku;zip;tags;price;since\n1;b;12345;x,z;1.234;03/04/2025\n", "--yes", `the id is the column "sku", as in earlier files`, "--decimal ,", "--date-order dmy")
		s.has("b", `{"id":1,"price":1234,"since":"2025-04-03","tags":["x","z"],"zip":"12345"}`)
		s.load(exitcode.Partial, "items", "sku;price\na;ask\nb;2\n", "--yes --merge", "unlike the earlier values", "--text price")
		s.load(0, "items", "sku;price\na;ask\n", "--dry-run --merge --text price", "has the type number in the collection, but text in the file")
		s.load(0, "items", "sku;since\na;04/13/2025\n", "--yes --merge", "read with --date-order mdy, but the collection's earlier files were read with --date-order dmy")
		s.load(exitcode.Usage, "items", "sku;since\na;04/05/2025\n", "--dry-run", "choose with --date-order")
	})
	try("ratings", func(s shop) {
		s.load(0, "signals", "user,item,rating\nu,a,2\nu,b,9\n", "--yes")
		s.load(0, "signals", "user,item,rating\nv,a,3\nv,b,5\n", "--yes", `"item":"a","signal":"low_rating"`, "up to 4, as in earlier files")
		s.load(0, "signals", "user,item,rating\nw,a,1\nw,b,2\nw,c,10\n", "--yes", "imported 3 signals")
		s.load(exitcode.Usage, "signals", "user,item,rating\nx,a,30\nx,b,90\n", "--yes", "a different scale", "--dislike-up-to")
		s.load(0, "signals", "user,item,rating\nx,a,30\nx,b,90\n", "--yes --dislike-up-to 50")
		s.load(0, "signals", "user,item,rating\ny,a,45\n", "--dry-run", `"signal":"low_rating"`)
	})
	try("days", func(s shop) {
		const header = "user,item,ts\n"
		s.load(0, "items", "id\na\n", "--yes")
		monday := header + "u,a,2025-01-06 08:00\nv,a,2025-01-06 20:00\n"
		s.quiet("signals", monday, "--half-life 3650d --signal buy")
		s.quiet("signals", header+"u,a,2025-01-08 08:00\n", "--signal buy")
		s.quiet("signals", header+"u,a,2025-01-07 08:00\nu,a,2025-01-09 08:00\n", "--signal buy --source around")
		s.quiet("signals", monday+"w,a,2025-01-06 19:00\n", "--signal buy")
		s.load(exitcode.Refused, "signals", header+"x,a,2025-01-05 08:00\nv,a,2025-01-06 20:00\nx,a,2025-01-10 08:00\n", "--dry-run --source x",
			"read with --signal view, but the collection's earlier files were read with --signal buy")
		s.load(exitcode.Refused, "signals", header+"x,a,2025-01-05 08:00\nv,a,2025-01-06 20:00\nx,a,2025-01-10 08:00\n", "--dry-run --source x --signal buy",
			"1 of 3 events", "overlap in time", "line 3")
	})
	try("nested", func(s shop) {
		event := func(user string) string {
			return `{"event":"view","context":{"who":{"id":"` + user + `"}},"properties":{"product_id":7}}` + "\n"
		}
		s.load(0, "items", "id\n7\n", "--yes")
		s.load(exitcode.Usage, "signals", event("u"), "--yes", `"properties.product_id"`)
		s.load(0, "signals", event("u"), "--yes --item-column properties.product_id --user-column context.who.id")
		s.load(0, "signals", event("v"), "--yes", `{"item":"7","signal":"view","user":"v"}`)
		s.views("nested", "7", 2)
	})
}
