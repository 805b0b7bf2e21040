package importer

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestComparison_DoubtsLossesThatTheFileDoesNotState(t *testing.T) {
	const plain, varied = `{"price":5,"title":"A"}`, `{"price":5,"size":"S","variants":[{"price":5,"size":"S"},{"price":6,"size":"L"}]}`
	for _, c := range []struct {
		stored, text string
		choices      Choices
		want         string // empty if there must be no doubt
	}{
		{plain, "id,price\na,1\n", Choices{}, `no column for "title"`},
		{plain, "id,price\na,1\n", Choices{DeleteMissing: true}, `no column for "title"`},
		{plain, `{"id":"a","price":1}`, Choices{}, `no column for "title"`},
		{plain, "id,price\na,1\n", Choices{Merge: true}, ""},
		{plain, "id,price\na,1\n", Choices{Replace: true}, ""},
		{plain, "id,price\nb,1\n", Choices{}, ""},
		{plain, "id,title,price\na,A,\n", Choices{}, ""},
		{plain, `{"id":"a","title":"A","price":null}`, Choices{}, ""},
		{plain, `[{"id":"a","title":"A"},{"id":"b","price":1}]`, Choices{}, ""},
		{plain, `{"id":"a","price":"1"}`, Choices{Merge: true}, "--number price"},
		{plain, `{"id":"a","Price":1}`, Choices{Merge: true}, "separate attribute"},
		{`{"tags":["y"]}`, "id,tags\nb,\"[\"\"x\"\"]\"\n", Choices{}, "--list tags"},
		{`{"place":{"x":2}}`, "id,place\nb,\"{\"\"x\"\":1}\"\n", Choices{}, "--notation json"},
		{plain, "id,place\nb,\"{\"\"x\"\":1}\"\n", Choices{}, ""},
		{`{"sku":"a","price":5}`, "sku,price\na,1\n", Choices{}, "--keep-id"},
		{`{"sku":"a","price":5}`, "sku,price\na,1\n", Choices{KeepID: new(false)}, ""},
		{varied, "id,price,size\na,1,S\n", Choices{}, ""},
		{varied, "id,price\na,1\na,2\n", Choices{Merge: true, Repeats: RepeatsVariants}, `the variants lose "size"`},
		{varied, "id,price\na,1\n", Choices{Merge: true}, `would keep their old "price"`},
		{varied, "id,price\na,1\n", Choices{Merge: true, Repeats: RepeatsLast}, ""},
	} {
		comparison := catalog(t, c.text, c.choices).Compare()
		comparison.Add("a", []byte(c.stored))

		got := comparison.Doubts(nil)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%q: the doubts are %q, want %q", c.text, got, c.want)
		}
	}
}

func TestComparison_DoubtsEmptiedValues(t *testing.T) {
	const items = 40
	limited := Choices{DeleteMissing: true, MaxMissing: new(0.05)}

	for name, c := range map[string]struct {
		childEvery, pricedEvery int // which items have a parent, and which have a price; 0 means none
		emptied                 int // how many of the prices the file lacks
		choices                 Choices
		want                    string
	}{
		"within the limit":    {0, 1, 2, limited, ""},
		"above the limit":     {0, 1, 3, limited, `3 of 40 existing items would lose their value for "price"`},
		"without a limit":     {0, 1, 16, Choices{DeleteMissing: true}, ""},
		"an optional value":   {0, 2, 20, limited, ""},
		"only children's":     {4, 4, 2, limited, `2 of 40 existing items would lose their value for "price"`},
		"a single child's":    {4, 4, 1, limited, ""},
		"the children's sale": {4, 8, 5, limited, ""},
	} {
		text, stored, emptied := "id,parent_sku,price\n", map[string]string{}, 0
		for i := range items {
			parent, price := "", ""
			attrs := map[string]any{}
			if c.childEvery > 0 && i%c.childEvery == 0 {
				parent, attrs["parent_sku"] = "p1", "p1"
			}
			if i%c.pricedEvery == 0 {
				price, attrs["price"] = "5", 5
			}
			if price != "" && emptied < c.emptied {
				price = ""
				emptied++
			}

			id := fmt.Sprint("p", i)
			text += id + "," + parent + "," + price + "\n"
			encoded, _ := json.Marshal(attrs)
			stored[id] = string(encoded)
		}

		comparison := catalog(t, text, c.choices).Compare()
		for id, attrs := range stored {
			comparison.Add(id, []byte(attrs))
		}
		if got := strings.Join(comparison.massLosses(), "; "); got != c.want {
			t.Errorf("%s: the losses are %q, want %q", name, got, c.want)
		}
	}
}
