package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

func TestTransfer_DeletesOnlyCollectionsThatItHasFilled(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	put := func(c *Cluster, collection, id string) {
		if collection != "default" {
			p.must(c, "PUT", "/collections/"+collection, `{}`)
		}
		p.must(c, "POST", "/items", `{"collection":"`+collection+`","id":"`+id+`"}`)
	}
	has := func(collection, id string, want bool) {
		t.Helper()
		if err := p.new.Get(p.new.Members[0], "/items/"+id+"?consistency=linearizable&collection="+collection, nil); (err == nil) != want {
			t.Fatalf("item %s of %s in the target: %v; want it there: %v", id, collection, err, want)
		}
	}
	const stops = "did not come from this"

	const export = `{"kind":"export","version":1}
{"id":"7f3a91c2-9","kind":"schema","collection":"file","schema":{}}
{"id":"7f3a91c2-9","kind":"item","collection":"file","item":"theirs","attrs":{}}
{"id":"7f3a91c2-10","kind":"delete_collection","collection":"file"}
{"id":"7f3a91c2-10","kind":"schema","collection":"next","schema":{}}
{"id":"7f3a91c2-10","kind":"item","collection":"next","item":"theirs","attrs":{}}
{"kind":"export_end","lines":5}
`
	if err := os.WriteFile(filepath.Join(p.dir, "t.ndjson"), []byte(export), 0o600); err != nil {
		t.Fatal(err)
	}
	const load = "-c new import export DIR/t.ndjson"
	put(p.new, "file", "mine")
	p.exits(exitcode.Refused, load+" --merge --yes", stops)
	has("file", "mine", true)
	has("file", "theirs", false)
	p.must(p.new, "DELETE", "/collections/file", "null")
	p.exits(exitcode.OK, load, "is complete")
	has("file", "theirs", false)
	p.exits(exitcode.OK, load, "already complete")

	// The run that meets the deletion is not the one that has merged.
	const line = "-c old copy --to new"
	put(p.old, "merged", "theirs")
	put(p.old, "default", "theirs")
	put(p.new, "merged", "mine")
	put(p.new, "later", "mine")
	p.exits(exitcode.OK, line+" --merge --yes", "is complete")
	p.must(p.old, "DELETE", "/collections/parts", "null")
	p.must(p.old, "DELETE", "/collections/merged", "null")
	for _, flags := range []string{"", " --merge --yes", " --follow"} {
		p.exits(exitcode.Failed, line+flags, stops)
		has("merged", "mine", true)
	}
	has("parts", "f0001", false)
	p.must(p.new, "DELETE", "/collections/merged", "null")
	for range 2 {
		p.must(p.old, "DELETE", "/collections/default", "null")
		put(p.old, "default", "anew")
		p.exits(exitcode.OK, line, "positions of any other copies and imports")
	}
	has("default", "theirs", false)

	// The source creates and deletes a collection whose name the target uses.
	put(p.old, "later", "theirs")
	p.must(p.old, "DELETE", "/collections/later", "null")
	p.exits(exitcode.Failed, line, stops)
	has("later", "mine", true)

	// A new beginning gets past the deletion. It merges, so it promises to keep what the target has got since the first one.
	put(p.new, "default", "mine")
	p.exits(exitcode.OK, line+" --again --merge --yes", "is complete")
	has("later", "mine", true)
	p.must(p.old, "DELETE", "/collections/default", "null")
	p.exits(exitcode.Failed, line, stops)
	has("default", "mine", true)
}
