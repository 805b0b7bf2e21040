package importer

import (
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
