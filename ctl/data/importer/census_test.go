package importer

import (
	"fmt"
	"strings"
	"testing"
)

// doubtsAbout compares two catalogues of n items, whose attributes are JSON objects without their braces. The first changed
// items have the attributes after in the file, and the others are as stored.
func doubtsAbout(t *testing.T, choices Choices, n, changed int, before, after string) string {
	t.Helper()
	var file strings.Builder
	for i := range n {
		attrs := before
		if i < changed {
			attrs = after
		}
		fmt.Fprintf(&file, `{"id":"i%d",%s}`+"\n", i, attrs)
	}

	comparison := catalog(t, file.String(), choices).Compare()
	for i := range n {
		comparison.Add(fmt.Sprintf("i%d", i), []byte("{"+before+"}"))
	}
	return strings.Join(comparison.Doubts(nil), "; ")
}

func TestComparison_DoubtsRuinedContents(t *testing.T) {
	const money = `"price":{"amount":5,"currency":"EUR"}`
	var (
		sync    = Choices{DeleteMissing: true}
		limited = Choices{DeleteMissing: true, MaxMissing: new(0.05)}
	)
	clearing := func(name string) Choices { return Choices{DeleteMissing: true, ClearEmpty: []string{name}} }

	for name, c := range map[string]struct {
		choices       Choices
		changed       int // of 20
		before, after string
		want          string
	}{
		"zero prices":              {sync, 20, `"price":5`, `"price":0.00`, `20 of 20 values for "price" would be 0`},
		"mostly zero prices":       {sync, 11, `"price":5`, `"price":0`, `11 of 20 values for "price" would be 0`},
		"zero with a currency":     {sync, 20, `"price":"5.00 USD"`, `"price":"0.00 USD"`, `for "price" would be 0`},
		"nested zeros":             {sync, 20, money, `"price":{"amount":0,"currency":"EUR"}`, `for "price.amount" would be 0`},
		"zeros in variants":        {sync, 20, `"variants":[{"price":5},{"price":6}]`, `"variants":[{"price":0},{"price":0}]`, `for "variants.price" would be 0`},
		"some items sell out":      {limited, 19, `"stock":5`, `"stock":0`, ""},
		"no stock at all":          {sync, 20, `"stock":5`, `"stock":0`, `--clear-empty stock`},
		"zeros above the limit":    {limited, 3, `"price":5`, `"price":0`, `3 of 20 values`},
		"one free item":            {limited, 1, `"price":5`, `"price":0`, ""},
		"stock that may be zero":   {clearing("stock"), 20, `"variants":[{"stock":5}]`, `"variants":[{"stock":0}]`, ""},
		"only stock may be zero":   {clearing("variants.stock"), 20, `"variants":[{"stock":5,"price":5}]`, `"variants":[{"stock":0,"price":0}]`, `--clear-empty variants.price`},
		"a list of sold-out items": {Choices{}, 20, `"stock":5`, `"stock":0`, ""},
		"zeros that are allowed":   {clearing("price"), 20, `"price":5`, `"price":0`, ""},
		"zeros as before":          {sync, 20, `"weight":0`, `"weight":0`, ""},

		"a null field":            {Choices{}, 20, money, `"price":{"amount":null,"currency":"EUR"}`, `20 of 20 existing items would lose their value for "price.amount"`},
		"a renamed field":         {Choices{}, 20, money, `"price":{"value":5,"currency":"EUR"}`, `their value for "price.amount"`},
		"a field two levels down": {Choices{}, 20, `"a":[{"b":{"c":1,"d":1}}]`, `"a":[{"b":{"d":1}}]`, `their value for "a.b.c"`},
		"a field above the limit": {limited, 3, money, `"price":{"amount":"","currency":"EUR"}`, `3 of 20 existing items`},
		"a field of a few items":  {sync, 3, money, `"price":{"currency":"EUR"}`, ""},
		"a field that may go":     {clearing("price"), 20, money, `"price":{"currency":"EUR"}`, ""},
		"the end of a sale":       {clearing("price.was"), 20, `"price":{"amount":5,"was":6}`, `"price":{"amount":6}`, ""},
		"only the sale may end":   {clearing("price.was"), 20, `"price":{"amount":5,"was":6,"unit":"kg"}`, `"price":{"unit":"kg"}`, `"price.amount"; check`},
		"a field of the variants": {sync, 20, `"variants":[{` + money + `}]`, `"variants":[{"price":{"currency":"EUR"}}]`, `their value for "variants.price.amount"`},
		"text above the limit":    {limited, 3, money, `"price":{"amount":"5","currency":"EUR"}`, `"price.amount" would become text`},
		"a merged field":          {Choices{Merge: true}, 20, money, `"price":{"currency":"USD"}`, ""},
		"a shorter list":          {limited, 20, `"reviews":[{"stars":1},{"stars":2},{"stars":3}]`, `"reviews":[{"stars":1}]`, ""},
		"keys that are dates":     {limited, 20, `"slots":{"2026-01-01":3}`, `"slots":{"2026-01-02":3}`, ""},
		"keys that are ids":       {limited, 20, `"stock":{"7":3,"u17":3}`, `"stock":{"8":3,"u18":3}`, ""},
		"a level of categories":   {sync, 20, `"categories":{"lvl0":"A","lvl1":"A > B"}`, `"categories":{"lvl0":"A"}`, `their value for "categories.lvl1"`},
		"an escaped name":         {limited, 20, `"size":{"größe":3}`, `"size":{"gr\u00f6\u00dfe":3}`, ""},
	} {
		got := doubtsAbout(t, c.choices, 20, c.changed, c.before, c.after)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the doubts are %q, want %q", name, got, c.want)
		}
	}
}

func TestComparison_DoubtsNoStockAtAllIfSomeItemsWereSoldOut(t *testing.T) {
	const file = "id,stock,price\na,0,0\nb,0,0\nc,0,0\n"
	comparison := catalog(t, file, Choices{DeleteMissing: true}).Compare()
	comparison.Add("a", []byte(`{"stock":0,"price":0}`))
	comparison.Add("b", []byte(`{"stock":7,"price":5}`))
	comparison.Add("c", []byte(`{"stock":7,"price":5}`))

	got := strings.Join(comparison.Doubts(nil), "; ")
	for _, name := range []string{"stock", "price"} {
		if want := fmt.Sprintf("3 of 3 values for %q would be 0", name); !strings.Contains(got, want) {
			t.Errorf("the doubts are %q, want %q", got, want)
		}
	}
}

func TestComparison_DoubtsEmptyPricesThatBecomeZero(t *testing.T) {
	const file = "id,sale_price\na,5\nb,0.00\nc,0.00\nd,0.00\n"
	comparison := catalog(t, file, Choices{DeleteMissing: true}).Compare()
	comparison.Add("a", []byte(`{"sale_price":5}`))
	for _, id := range []string{"b", "c", "d"} {
		comparison.Add(id, []byte(`{}`))
	}

	got := strings.Join(comparison.Doubts(nil), "; ")
	if want := `3 of 4 values for "sale_price" would be 0`; !strings.HasPrefix(got, want) {
		t.Errorf("the doubts are %q, want %q", got, want)
	}
}

func TestComparison_ALargeMapHidesNoOtherAttribute(t *testing.T) {
	var names []string
	for i := range 10 * maxPaths {
		names = append(names, fmt.Sprintf(`"%c%c%c":1`, 'a'+i/676, 'a'+i/26%26, 'a'+i%26))
	}
	likes := `"likes":{` + strings.Join(names, ",") + "},"

	got := doubtsAbout(t, Choices{}, 2, 2, likes+`"price":{"amount":5}`, likes+`"price":{"amount":"5"}`)
	if want := `the numbers in "price.amount" would become text`; !strings.HasPrefix(got, want) {
		t.Errorf("the doubts are %q, want %q", got, want)
	}
}
