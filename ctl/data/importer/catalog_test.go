package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func catalog(t *testing.T, text string, choices Choices) *Catalog {
	t.Helper()
	c, err := open(t, text, Items, choices).Catalog()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCatalog_CountsOnlyItemsWithAParentAsVariants(t *testing.T) {
	const items = `[{"id":"a","parent":""},{"id":"b","parent":0},{"id":"c","parent":"c"},{"id":"d","parent":null},
{"id":"a-red","parent":"a"},{"id":"a-blue","parent":"a"}]`

	warnings := strings.Join(catalog(t, items, Choices{}).Warnings(), "\n")
	if want := `2 variants (the first is "a-blue" on line 2)`; !strings.HasPrefix(warnings, want) {
		t.Errorf("the warnings are %q, want %q", warnings, want)
	}
}

func TestCatalog_WarnsOfARowThatIsTooLargeForAnItem(t *testing.T) {
	largest := strings.Repeat("x", api.MaxItemBytes-len(`{"text":""}`))
	c := catalog(t, "id,text\nfits,"+largest+"\nlarge,"+largest+"x\n", Choices{})

	want := []string{`1 oversized row (the first is "large" on line 3): the cluster refuses an item of more than 65536 bytes`}
	if got := c.Warnings(); !slices.Equal(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
}

func TestCatalog_RowsWithTheSameID(t *testing.T) {
	const header = "id,title,price,size\n"
	for name, c := range map[string]struct {
		text    string
		choices Choices
		want    []string // the lines, and the beginnings of refusals
		counts  string   // items, continued, repeated, refused
	}{
		"variants": {header + "a,A,30,S\na,,32,L\na,,,XL\nb,B,5,\n", Choices{}, []string{
			`"a","attrs":{"title":"A","price":30,"size":"S","variants":[{"price":30,"size":"S"},{"price":32,"size":"L"},{"size":"XL"}]}}`,
			`"b","attrs":{"title":"B","price":5,"variants":[{"price":5}]}}`,
		}, "2 2 0 0"},
		"duplicate variants": {header + "a,A,30,S\na,,32,L\na,,32,L\na,A,30,S\na,,34,XL\na,,32,L\nb,B,32,L\nb,,32,M\r\nb,,32,M", Choices{}, []string{
			`"a","attrs":{"title":"A","price":30,"size":"S","variants":[{"price":30,"size":"S"},{"price":32,"size":"L"},{"price":34,"size":"XL"}]}}`,
			`"b","attrs":{"title":"B","price":32,"size":"L","variants":[{"price":32,"size":"L"},{"price":32,"size":"M"}]}}`,
		}, "2 7 0 0"},
		"equal variants on request": {header + "a,,1,\na,,1,\n", Choices{Repeats: RepeatsVariants},
			[]string{`"a","attrs":{"price":1,"variants":[{"price":1},{"price":1}]}}`}, "1 1 0 0"},
		"further cells": {header + "a,A,,\na,,7,\n", Choices{}, []string{`"a","attrs":{"title":"A","price":7,"variants":[{"price":7}]}}`}, "1 1 0 0"},
		"whole rows":    {header + "a,A,1,\na,B,2,\n", Choices{}, []string{`"a","attrs":{"title":"B"`}, "1 0 1 0"},
		"the last good row": {header + "a,A,1,\nb,B,1,\na,C,2,\nc,C,1,\na,D,3,,,x\n", Choices{},
			[]string{`"b"`, `"a","attrs":{"title":"C"`, `"c"`, "6: "}, "3 0 1 1"},
		"replaced values in a merge": {header + "a,A,1,S\nb,B,1,\na,B,2,\nc,C,1,\na,,3,\n", Choices{Merge: true},
			[]string{`"a","attrs":{"size":"S"}}`, `"b"`, `"a","attrs":{"title":"B"}}`, `"c"`, `"a","attrs":{"price":3}}`}, "3 0 2 0"},
		"a cleared value in a merge": {header + "a,A,1,S\nb,B,1,L\na,,2,\n", Choices{Merge: true, ClearEmpty: []string{"size"}},
			[]string{`"a","attrs":{"title":"A"}}`, `"b"`, `"a","attrs":{"price":2,"size":null}}`}, "2 0 1 0"},
		"objects in a merge": {`[{"id":1,"o":{"x":1},"n":1},{"id":2},{"id":1,"o":{"y":2},"n":2}]`, Choices{Merge: true},
			[]string{`"1","attrs":{"o":{"x":1}}}`, `"2"`, `"1","attrs":{"o":{"y":2},"n":2}}`}, "2 0 1 0"},
		"whole variants": {header + "a,A,1,\na,A,2,\n", Choices{Repeats: RepeatsVariants},
			[]string{`"a","attrs":{"title":"A","price":1,"variants":[{"title":"A","price":1},{"title":"A","price":2}]}}`}, "1 1 0 0"},
		"the last": {header + "a,A,1,\na,,2,\n", Choices{Repeats: RepeatsLast}, []string{`"a","attrs":{"price":2}}`}, "1 0 1 0"},
		"apart": {header + "a,A,1,\nb,B,1,\na,,2,\na,,3,\n", Choices{},
			[]string{`"a"`, `"b"`, `4: the id "a" is repeated from line 2`, `5: the id "a" is repeated from line 2`}, "2 0 0 2"},
		"apart in a merge": {header + "a,A,1,\nb,B,1,\na,,2,\n", Choices{Merge: true}, []string{`"a"`, `"b"`, `"a","attrs":{"price":2}}`}, "2 0 1 0"},
		"a refused row between": {header + "a,A,1,\n,,9,\na,,2,\n", Choices{},
			[]string{"3: the id", `"a","attrs":{"title":"A","price":1,"variants":[{"price":1},{"price":2}]}}`}, "1 1 0 1"},
		"one line of JSON": {`[{"id":1,"t":"A","n":1},{"id":1,"n":2},{"id":2}]`, Choices{},
			[]string{`"1","attrs":{"t":"A","n":1,"variants":[{"n":1},{"n":2}]}}`, `"2"`}, "2 1 0 0"},
		"a column variants": {"id,title,variants\na,A,x\na,,y\n", Choices{}, []string{`"a"`, `3: the row continues the item "a", but`}, "1 0 0 1"},
	} {
		all := catalog(t, c.text, c.choices)
		f := open(t, c.text, Items, c.choices)
		f.Follow(all)
		var got []string
		for line, err := range f.Lines(Types{}, func(r Refusal) error { got = append(got, fmt.Sprintf("%d: %s", r.Line, r.Reason)); return nil }) {
			if err != nil {
				t.Fatal(err)
			}
			_, rest, _ := strings.Cut(string(line.Text), `"id":`)
			got = append(got, rest)
		}
		counts := fmt.Sprint(all.Len(), all.Continued.Count, all.Repeated.Count, all.Refused)
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) || counts != c.counts {
			t.Errorf("%s: %s\n%s\nwant %s\n%s", name, counts, strings.Join(got, "\n"), c.counts, strings.Join(c.want, "\n"))
		}
	}
}

// The preview counts the bad row, so the file of refused rows must have it.
func TestCatalog_RefusesABadRowThatALaterOneReplaces(t *testing.T) {
	const text = "item,vector\na,\"[1,2]\"\nb,\"[3,4]\"\na,\nc,\"[5,6]\"\na,\"[7,8]\"\n"
	all, err := open(t, text, Embeddings, Choices{}).Catalog()
	if err != nil {
		t.Fatal(err)
	}
	f := open(t, text, Embeddings, Choices{})
	f.Follow(all)

	var got []string
	refuse := func(r Refusal) error {
		got = append(got, fmt.Sprint("line ", r.Line))
		return nil
	}
	for line, err := range f.Lines(Types{}, refuse) {
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(line.Text), `"item":`)
		got = append(got, rest)
	}

	want := []string{`"b"`, "line 4", `"c"`, `"a","vector":[7,8]`}
	if !slices.EqualFunc(got, want, strings.HasPrefix) || all.Refused != 1 {
		t.Errorf("%d refused in the preview, and then %q; want 1 and %q", all.Refused, got, want)
	}
}

func TestComparison_ReportsVariantsThatAMergeLeaves(t *testing.T) {
	for text, want := range map[string]string{
		"id,size,price\na,L,35\n":        `the variants of 1 item would keep their old "price"`,
		"id,title\na,Scarf\n":            "",
		"id,size,price\na,S,31\na,,35\n": "keeps only the non-empty cells",
	} {
		c := catalog(t, text, Choices{Merge: true}).Compare()
		c.Add("a", []byte(`{"title":"A","size":"S","price":30,"variants":[{"size":"S","price":30},{"size":"L","price":32}]}`))
		if got := append(c.Warnings(), c.Doubts(nil)...); len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%q: the warnings are %q, want %q", text, got, want)
		}
	}
}

func TestComparison_WarnsOfEachDifference(t *testing.T) {
	for text, want := range map[string]string{
		"id,title,price\na,A,1\nc,C,2\n":     "",
		"id,price\na,1\nb,2\n":               `"title" from 2 items`,
		"id,title,price\na,A,\nb,B,2\n":      `"price" from 1 item`,
		"id,price\n0a,1\n":                   `1 new item without "title"`,
		`{"id":"c","title":"C","price":"1"}`: `"price" has the type number in the collection, but text`,
		`{"id":"c","Title":"C","price":1}`:   `"Title" becomes a separate attribute from the collection's existing "title"`,
	} {
		c := catalog(t, text, Choices{}).Compare()
		c.Add("a", []byte(`{"price":5,"title":"A","gone":null}`))
		c.Add("b", []byte(`{"price":5,"title":"B"}`))
		if got := c.Warnings(); len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%q: the warnings are %q, want %q", text, got, want)
		}
	}
}
