package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

// writes imports text, and returns the number of items that were written.
func (s shop) writes(text, flags string) uint64 {
	s.t.Helper()
	var answer struct {
		Result struct{ Imported, Unchanged, Index uint64 }
	}
	out := s.load(0, "items", text, flags+" --yes -o json")
	if err := json.Unmarshal([]byte(out), &answer); err != nil || answer.Result.Index == 0 {
		s.t.Fatalf("the result has no index: %v\n%s", err, out)
	}
	return answer.Result.Imported - answer.Result.Unchanged
}

func TestImport_SendsOnlyDifferences(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)
	const catalogue = "sku,title,price\na,\"Café \"\"<Paris>\"\" \\ & 茶\",10.50\nb,Vase,20\nc,Bowl,\n"

	for name, sharded := range map[string]bool{"whole": false, "sharded": true} {
		try(name, func(s shop) {
			if _, err := s.Do("PUT", s.Members[0], "/collections/"+name, map[string]any{"sharded": sharded}, nil); err != nil {
				s.t.Fatal(err)
			}

			for _, step := range []struct {
				name, text, flags string
				want              uint64
			}{
				{"the first run", catalogue, "", 3},
				{"the same file", catalogue, "--delete-missing", 0},
				{"columns in another order", "price,sku,title\n20,b,Vase\n", "", 0},
				{"a new price, a new item and an emptied cell", "sku,title,price\nb,Vase,\nc,Bowl,30\nd,Jug,5\n", "", 3},
				{"a merge of known values", "sku,price\nc,30\nb,\n", "--merge", 0},
				{"a merge with one new value", "sku,price\nc,31\nd,5\n", "--merge", 1},
				{"a merge that only names a new item", "sku,price\ne,\n", "--merge", 1},
				{"a merge that clears one of two empty cells", "sku,price\nb,\nd,\n", "--merge --clear-empty price", 1},
				{"a merge whose last row has the stored value", "sku,price\nc,99\nd,6\nc,31\n", "--merge", 2},
			} {
				if got := s.writes(step.text, step.flags); got != step.want {
					s.t.Errorf("%s writes %d items, want %d", step.name, got, step.want)
				}
			}
			s.has("b", `{"title":"Vase"}`)
			s.has("c", `{"price":31,"title":"Bowl"}`)

			before := s.item(name, "a").Version
			s.writes(catalogue, "")
			if after := s.item(name, "a").Version; after != before {
				s.t.Errorf("an unchanged item went from version %d to %d", before, after)
			}
		})
	}
}

func TestImport_LeavesUnchangedVariantsAlone(t *testing.T) {
	testenv.Slow(t)
	try := shops(t)

	for name, text := range map[string]string{
		"variants": "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price\ntee,Tee,Size,S,T-S,10\ntee,,,M,T-M,12\n",
		"objects":  `{"id":"a","size":{"width":2,"height":{"min":1,"max":2}}}` + "\n",
	} {
		try(name, func(s shop) {
			s.writes(text, "")
			for _, flags := range []string{"", "--merge", ""} {
				if got := s.writes(text, flags); got != 0 {
					s.t.Errorf("the same file with the flags %q writes %d items, want 0", flags, got)
				}
			}
		})
	}
}

func TestImport_SyncsWithinALimitAndKeepsSignals(t *testing.T) {
	testenv.Slow(t)
	catalogue := func(items, price int) string {
		var file strings.Builder
		file.WriteString("sku,price\n")
		for n := range items {
			fmt.Fprintf(&file, "p%d,%d\n", n, price)
		}
		return file.String()
	}

	shops(t)("nightly", func(s shop) {
		const nightly = "--delete-missing --max-missing 10% --yes"
		s.load(0, "items", catalogue(20, 1), nightly)
		s.load(0, "signals", "user,item\nann,p19\nbob,p19\n", "--yes")

		s.load(exitcode.Refused, "items", catalogue(17, 2), nightly, "too_many_missing", "lacks 3 of the collection's 20 items (15%)")
		s.has("p0", `{"price":1}`)

		s.load(0, "items", catalogue(18, 1), nightly, "deleted 2 items")
		s.run(exitcode.NotFound, "items show p19 --collection nightly")
		s.load(0, "items", catalogue(20, 1), nightly, "wrote 2, and left 18 unchanged")
		if views := s.item("nightly", "p19").Signals["view"].Count; views != 2 {
			s.t.Errorf("the item has returned with %d views, want 2", views)
		}

		for _, flags := range []string{"--max-missing 5%", "--delete-missing --max-missing 5", "--delete-missing --max-missing 101%", "--delete-missing --max-missing NaN%"} {
			s.load(exitcode.Usage, "items", catalogue(20, 1), flags+" --yes", "max-missing")
		}
	})
}
