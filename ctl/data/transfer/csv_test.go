package transfer

import (
	"encoding/csv"
	"reflect"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/table/formula"
)

func TestCSV_NoCellIsAFormula(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", "+49 30": "'+49 30", "-2+3": "'-2+3", "@SUM(A1)": "'@SUM(A1)", "＝1": "'＝1",
		" =1": "' =1", "\r\n=1": "'\r\n'=1", "\t=1": "'\t'=1", "\ufeff=1": "'\ufeff=1", "a;=1": "a;'=1", `a;"=1"`: `a;'"=1"`,
		"": "", "a=b": "a=b", "Spider-Man": "Spider-Man", "ada@example.com": "ada@example.com", "a; b": "a; b",
	} {
		if got := formula.Guard(text); got != want {
			t.Errorf("Guard(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestCSV_HasTheColumnsOfAllItems(t *testing.T) {
	spool, err := NewSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = spool.Close() }()
	table := newItemTable(spool)
	for _, item := range [][2]string{
		{"-a", `{"title":"=cmd()","year":-44,"big":12345678901234567890}`},
		{"b", `{"=head":true,"id":"inner","tags":["<x>","y"],"title":"two\nlines, \"quoted\"","year":null}`},
	} {
		if err := table.add(item[0], []byte(item[1])); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := table.writeTo(&out); err != nil {
		t.Fatal(err)
	}
	got, err := csv.NewReader(strings.NewReader(out.String())).ReadAll()
	want := [][]string{
		{"id", "'=head", "big", "attrs.id", "tags", "title", "year"},
		{"'-a", "", "12345678901234567890", "", "", "'=cmd()", "-44"},
		{"b", "true", "", "inner", `["<x>","y"]`, "two\nlines, \"quoted\"", ""},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
