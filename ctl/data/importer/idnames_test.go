package importer

import (
	"strings"
	"testing"
)

func TestLines_KeepAnIDColumnOfNames(t *testing.T) {
	for _, c := range []struct {
		column, values string
		kept           bool
	}{
		{"station", "Spotts Park|City Hall|1917", true},
		{"station", "W 52 St & 11 Ave|PIER 39", true},
		{"city", "Paris|Zürich|Saint-Denis", true},
		{"city", "東京|大阪", true},
		{"name", "OSLO|ROME", true},
		{"id", "Spotts Park|City Hall", true},
		{"id", "kettle|toaster", false},
		{"handle", "wool-scarf|red-kettle", false},
		{"sku", "ABC 123|ABC 124", false},
		{"ticker", "AAPL|MSFT", false},
		{"part", "abc-123|def-456", false},
		{"token", "550e8400-e29b-41d4-abcd-446655440000|deadbeef01", false},
		{"page", "https://example.com/red|ann@example.com", false},
	} {
		text := c.column + ",docks\n" + strings.ReplaceAll(c.values, "|", ",1\n") + ",1\n"
		lines := convert(t, text, Items, Choices{Columns: map[Role]string{ID: c.column}})

		if kept := strings.Contains(lines[0], `"attrs":{"`+c.column+`":`); kept != c.kept {
			t.Errorf("%s with %s: the first line is %s, want the column kept: %t", c.column, c.values, lines[0], c.kept)
		}
	}
}

func TestComparison_DoesNotReportAKeptIDColumnAsDropped(t *testing.T) {
	catalog, err := open(t, "name,docks\nCity Hall,1\n", Items, Choices{Columns: map[Role]string{ID: "name"}}).Catalog()
	if err != nil {
		t.Fatal(err)
	}

	c := catalog.Compare()
	c.Add("City Hall", []byte(`{"name":"City Hall","docks":2}`))
	if warnings := c.Warnings(); warnings != nil {
		t.Errorf("the warnings are %q, want none", warnings)
	}
}

func TestMap_KeepsTheIDColumnAsTheFlagOrEarlierFilesDecide(t *testing.T) {
	columns := map[Role]string{ID: "name"}
	first := open(t, "name,docks\nCity Hall,1\n", Items, Choices{Columns: columns})
	earlier, _ := Guesses{}.With(first.Guesses(nil, Types{}))

	const later = "Name,docks\n1917,1\n"
	if !open(t, later, Items, Choices{Earlier: earlier}).KeepsID {
		t.Error("a later file drops the id column")
	}
	if open(t, later, Items, Choices{Earlier: earlier, KeepID: new(false)}).KeepsID {
		t.Error("--keep-id=false keeps the id column")
	}
}
