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
		{plain, `{"id":"a","price":1}`, Choices{ClearEmpty: []string{"Title"}}, ""},
		{plain, "id,title,price\na,A,\n", Choices{}, ""},
		{plain, `{"id":"a","title":"A","price":null}`, Choices{}, ""},
		{plain, `[{"id":"a","title":"A"},{"id":"b","price":1}]`, Choices{}, ""},
		{plain, `{"id":"a","price":"1"}`, Choices{Merge: true}, "--number price"},
		{varied, `[{"id":"a","price":5,"size":"S","variants":[{"price":"5","size":"S"},{"price":"6","size":"L"}]}]`, Choices{}, `"variants.price" would become text`},
		{`{"price":{"amount":5}}`, `{"id":"a","price":{"amount":"5"}}`, Choices{}, `"price.amount" would become text`},
		{`{"price":{"amount":5}}`, `{"id":"a","price":{"amount":"5"}}`, Choices{Replace: true}, ""},
		{`{"price":{"amount":5}}`, `{"id":"a","price":{"amount":6,"unit":"kg"}}`, Choices{}, ""},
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

// rows describes alike rows of a catalogue. The first few of them lose one column's value in the file.
type rows struct {
	count  int
	values map[string]string

	emptied int
	column  string
}

func (r rows) losing(column string, emptied int) rows {
	r.column, r.emptied = column, emptied
	return r
}

// lossesOf compares a file with the catalogue that it was made from. The first row of each group has the group's index as its id.
func lossesOf(t *testing.T, choices Choices, groups ...rows) string {
	t.Helper()
	columns := []string{"parent_sku", "price", "sale", "category"}
	text := "id," + strings.Join(columns, ",") + "\n"
	stored := map[string][]byte{}
	for group, r := range groups {
		for i := range r.count {
			id := strings.TrimSuffix(fmt.Sprintf("g%d-%d", group, i), "-0")
			stored[id], _ = json.Marshal(r.values)

			cells := []string{id}
			for _, column := range columns {
				cell := r.values[column]
				if column == r.column && i < r.emptied {
					cell = ""
				}
				cells = append(cells, cell)
			}
			text += strings.Join(cells, ",") + "\n"
		}
	}

	comparison := catalog(t, text, choices).Compare()
	for id, attrs := range stored {
		comparison.Add(id, attrs)
	}
	return strings.Join(comparison.massLosses(), "; ")
}

func TestComparison_DoubtsEmptiedValues(t *testing.T) {
	type values = map[string]string
	var (
		singles = rows{count: 20, values: values{"price": "x", "category": "x"}}
		onSale  = rows{count: 3, values: values{"price": "x", "category": "x", "sale": "x"}}
		grouped = rows{count: 60, values: values{"price": "x", "category": "x", "parent_sku": "group"}}

		parent = rows{count: 1, values: values{"category": "x"}}
		first  = rows{count: 40, values: values{"price": "x", "parent_sku": "g0"}}
		second = rows{count: 2, values: values{"price": "x", "parent_sku": "g1"}}
		few    = rows{count: 4, values: singles.values}

		unlimited = Choices{DeleteMissing: true}
		limited   = Choices{DeleteMissing: true, MaxMissing: new(0.05)}
		optional  = Choices{DeleteMissing: true, MaxMissing: new(0.05), ClearEmpty: []string{"price"}}
	)

	for name, c := range map[string]struct {
		choices Choices
		groups  []rows
		want    string
	}{
		"within the limit":              {limited, []rows{grouped.losing("price", 3), singles}, ""},
		"above the limit":               {limited, []rows{grouped.losing("price", 5), singles}, "5 of 80 existing items"},
		"without a limit":               {unlimited, []rows{grouped.losing("price", 30), singles}, ""},
		"a column that may be empty":    {optional, []rows{grouped.losing("price", 60), singles}, ""},
		"the end of a sale":             {limited, []rows{grouped, onSale.losing("sale", 3)}, ""},
		"a few ungrouped items":         {limited, []rows{grouped, onSale.losing("category", 3)}, ""},
		"only the variants have it":     {limited, []rows{grouped.losing("price", 24), {count: 20, values: parent.values}}, "24 of 60 variants"},
		"a minority's groups":           {unlimited, []rows{second.losing("parent_sku", 2), singles}, "2 of 2 variants"},
		"some of the groups":            {limited, []rows{grouped.losing("parent_sku", 15), singles, singles}, "15 of 60 variants"},
		"prices beside many parents":    {limited, []rows{parent, parent, {count: 2, values: first.values}, second, few.losing("price", 4)}, "4 of 10 existing items"},
		"categories beside many offers": {unlimited, []rows{parent.losing("category", 1), parent.losing("category", 1), first, second}, "2 of 2 existing products"},
	} {
		got := lossesOf(t, c.choices, c.groups...)
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the losses are %q, want %q", name, got, c.want)
		}
	}
}

func TestComparison_DoubtsEmptiedListsAndObjects(t *testing.T) {
	const lost = `3 of 3 existing items would lose their value for "a"`
	for _, c := range []struct {
		stored, given string
		choices       Choices
		want          string
	}{
		{`["Boots"]`, `[]`, Choices{}, lost},
		{`["Boots"]`, `[ ]`, Choices{Merge: true}, lost},
		{`["Boots"]`, `[null,""]`, Choices{}, lost},
		{`"Acme"`, `{}`, Choices{}, lost},
		{`{"name":"Acme"}`, `{"name":null,"sites":[{"url":"#N/A"}]}`, Choices{}, lost},
		{`{"name":"Acme"}`, `{}`, Choices{Merge: true}, ""},
		{`["Boots"]`, `[]`, Choices{ClearEmpty: []string{"a"}}, ""},
		{`["Boots"]`, `["",0]`, Choices{}, ""},
		{`{"new":true}`, `{"new":false}`, Choices{}, ""},
		{`[]`, `null`, Choices{}, ""},
	} {
		ids := []string{"x", "y", "z"}
		var text string
		for _, id := range ids {
			text += fmt.Sprintf(`{"id":%q,"a":%s}`+"\n", id, c.given)
		}

		comparison := catalog(t, text, c.choices).Compare()
		for _, id := range ids {
			comparison.Add(id, []byte(`{"a":`+c.stored+`}`))
		}
		if got := strings.Join(comparison.massLosses(), "; "); got != c.want {
			t.Errorf("%s to %s: the losses are %q, want %q", c.stored, c.given, got, c.want)
		}
	}
}

func TestComparison_CountsEveryVariantOfAnEmptiedList(t *testing.T) {
	comparison := catalog(t, `{"id":"a","variants":[]}`, Choices{}).Compare()
	comparison.Add("a", []byte(`{"variants":[{"size":"S"},{"size":"L"}]}`))
	if comparison.MissingVariants != 2 {
		t.Errorf("%d variants are missing, want 2", comparison.MissingVariants)
	}
}
