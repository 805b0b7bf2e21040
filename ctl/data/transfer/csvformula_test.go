package transfer

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/data/table/formula"
	"github.com/tidaldb/tidal/testenv/seeded"
)

func TestMain(m *testing.M) {
	seeded.Properties()
	m.Run()
}

var hostileText = rapid.StringOfN(rapid.RuneFrom([]rune("=+-@＝,;\t|\r\n\u2028\"' \\a1]")), 0, 8, -1)

func hostileValue(t *rapid.T, depth int) any {
	switch rapid.IntRange(0, min(3, 1+2*depth)).Draw(t, "kind") {
	case 0:
		return hostileText.Draw(t, "text")
	case 1:
		return float64(rapid.IntRange(-3, 1).Draw(t, "number")) / 2
	case 2:
		return []any{hostileValue(t, depth-1), hostileValue(t, depth-1), hostileValue(t, depth-1)}
	}
	return map[string]any{"k": hostileValue(t, depth-1), hostileText.Draw(t, "name"): hostileValue(t, depth-1)}
}

// exported returns the table of items, which are pairs of an id and attributes.
func exported(t rapid.TB, items ...[2]string) string {
	spool, err := NewSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = spool.Close() }()
	all := newItemTable(spool)
	for _, item := range items {
		err = errors.Join(err, all.add(item[0], []byte(item[1])))
	}
	var out strings.Builder
	if err := errors.Join(err, all.writeTo(&out)); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func compactJSON(t rapid.TB, value any) string {
	b, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// divided returns the cells that a spreadsheet sees. With quotes, it takes a quote at the start of a cell to enclose delimiters.
func divided(text, delimiters string, quotes bool) (cells []string) {
	start, enclosed := 0, false
	for i, r := range text {
		switch {
		case quotes && r == '"' && text[start] == '"':
			enclosed = !enclosed
		case !enclosed && strings.ContainsRune(delimiters+"\r\n", r):
			cells, start = append(cells, text[start:i]), i+len(string(r))
		}
	}
	return append(cells, text[start:])
}

func TestCSV_NoDivisionHasAFormula(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var items [][2]string
		for range 3 {
			attrs := map[string]any{hostileText.Draw(t, "name"): hostileValue(t, 2), "z": hostileValue(t, 2)}
			items = append(items, [2]string{hostileText.Draw(t, "id") + "x", compactJSON(t, attrs)})
		}
		text := exported(t, items...)
		for _, delimiters := range []string{",", ";", "\t", "|", ",;", ";\t", ",;\t|\u2028"} {
			for _, cell := range append(divided(text, delimiters, true), divided(text, delimiters, false)...) {
				cell = strings.TrimLeftFunc(cell, func(r rune) bool { return r == '"' || unicode.IsSpace(r) })
				if _, err := strconv.ParseFloat(cell, 64); err != nil && strings.IndexAny(cell, "=+-@＝") == 0 {
					t.Fatalf("divided at %q, %q has the cell %q", delimiters, text, cell)
				}
			}
		}
	})
}

func TestCSV_GuardsLoseNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := hostileText.Draw(t, "text")
		if got := formula.Unguard(formula.Guard(text)); got != text {
			t.Fatalf("%q comes back as %q", text, got)
		}
		list := []any{hostileValue(t, 2), hostileValue(t, 2)}
		guarded := cell(json.RawMessage(compactJSON(t, list)))
		var got any
		if err := json.Unmarshal([]byte(guarded), &got); err != nil || !reflect.DeepEqual(got, list) {
			t.Fatalf("%q is read as %v (%v), want %v", guarded, got, err, list)
		}
		if got := string(formula.UnguardJSON([]byte(guarded))); got != compactJSON(t, list) {
			t.Fatalf("%q comes back as %q", guarded, got)
		}
	})
}

func TestCSV_IsImportedAsTheSameItems(t *testing.T) {
	want := map[string]string{"list": `[1,-2]`, "tags": `["a","-b","c,'=d"]`, "text": `"'=a,-b\n@c"`, "year": `-44`}
	attrs := map[string]json.RawMessage{}
	for name, value := range want {
		attrs[name] = json.RawMessage(value)
	}
	r, err := table.Open(strings.NewReader(exported(t, [2]string{"a", compactJSON(t, attrs)})), "items.csv", table.Options{Unguard: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.SetType("list", table.List), r.SetType("tags", table.List)); err != nil {
		t.Fatal(err)
	}
	row, err := r.Next()
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := row.Field(name); got == nil || string(got.JSON) != value {
			t.Errorf("%s is %+v, want %s", name, got, value)
		}
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("after the only row: %v", err)
	}
}
