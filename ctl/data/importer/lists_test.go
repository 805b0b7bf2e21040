package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/table"
)

func TestListNotes_NameTheFlagsAndSpareProse(t *testing.T) {
	for _, c := range []struct {
		column, cells string // The cells are separated by " / ".
		opts          table.Options
		want          string // the flags; empty: no note
	}{
		{column: "tags", cells: "Winter, Wool, Sale / Summer", want: "--list tags --list-separator ,"},
		{column: "Product Categories", cells: "Lamps;Desks / Rugs", want: "--list 'product categories' --list-separator ';'"},
		{column: "x", cells: "Action,Comedy / Comedy,Drama / Drama,Horror,War / War", want: "--list x --list-separator ,"},
		{column: "x", cells: "oak, ash / ash, elm, fir / fir, oak / elm", want: "--list x --list-separator ,"},
		{column: "author", cells: "Roe, J.; Doe, A. / Poe, E.", want: "--list author --list-separator ';'"},
		{column: "x", cells: "Drama|Crime / Horror", want: "--list x"},
		{column: "x", cells: "a | b / c | d", want: "--list x"},
		{column: "x", cells: `{'80s,"hard rock"} / {}`, want: "--list x"},
		{column: "x", cells: "Drama|Crime", opts: table.Options{ListSeparator: ","}, want: "--list x --list-separator '|'"},
		{column: "x", cells: "Winter, Wool / Sale", opts: table.Options{Lists: []string{"x"}}, want: "--list x --list-separator ,"},

		{column: "x", cells: "black, matt / red|blue", opts: table.Options{Lists: []string{"x"}}},
		{column: "tags", cells: "a, b / c", opts: table.Options{Lists: []string{"tags"}, ListSeparator: ","}},
		{column: "tags", cells: "Winter / Summer"},
		{column: "sizes", cells: "38,5 / 39 / M"},
		{column: "forecast", cells: "sunny, warm / rain"},
		{column: "author", cells: "James, Henry / Joyce, James / Henry, O. / Homer"},
		{column: "city", cells: "New York, NY / Brooklyn, New York / Austin, TX, USA / Washington, DC / Seattle, Washington / Paris"},
		{column: "title", cells: "Matrix, The / Good, the Bad and the Ugly, The / Heat"},
		{column: "title", cells: "Frankenstein; or, The Modern Prometheus / Emma / Ulysses / Dracula"},
		{column: "x", cells: "1,200,000 / 950 / many"},
		{column: "category", cells: "Home, Garden & Tools / Toys"},
		{column: "materials", cells: "Made of solid oak from Sweden, oiled by hand / Salt &amp; stone"},
	} {
		file := "id\t" + c.column + "\n"
		for i, cell := range strings.Split(c.cells, " / ") {
			file += fmt.Sprintf("%d\t%s\n", i, cell)
		}
		f, err := Open(strings.NewReader(file), "file", c.opts, Items, Choices{Collection: "c"})
		if err != nil {
			t.Fatal(err)
		}
		rows, err := f.Sample(100)
		if err != nil {
			t.Fatal(err)
		}

		_, advice, _ := strings.Cut(strings.Join(f.ListNotes(rows), "\n"), " is kept as a single string; ")
		if got, _, _ := strings.Cut(advice, " would make"); got != c.want {
			t.Errorf("%s with %s: got the advice %q, want %q", c.column, c.cells, got, c.want)
		}
	}
}
