package importer

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

var now = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

func open(t *testing.T, text string, kind Kind, choices Choices) *File {
	t.Helper()
	choices.Collection = "c"
	f, err := Open(strings.NewReader(text), "file", table.Options{}, kind, choices)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func survey(t *testing.T, text string, choices Choices, declared map[string]api.SignalType) (*Survey, Types) {
	t.Helper()
	f := open(t, text, Signals, choices)
	s, err := f.Survey(now)
	if err != nil {
		t.Fatal(err)
	}
	return s, f.Types(s, declared)
}

// convert returns the lines of a file without their kind and collection, and a line for each refusal.
func convert(t *testing.T, text string, kind Kind, choices Choices) (lines []string) {
	t.Helper()
	var types Types
	if kind == Signals {
		_, types = survey(t, text, choices, nil)
	}
	f := open(t, text, kind, choices)
	if _, err := f.Sample(2); err != nil {
		t.Fatal(err)
	}
	for line, err := range f.Lines(types, func(r Refusal) error {
		lines = append(lines, fmt.Sprintf("line %d: %s", r.Line, r.Reason))
		return nil
	}) {
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(line.Text), `"collection":"c",`)
		lines = append(lines, strings.TrimSuffix(rest, "}"))
	}
	return lines
}

func TestMap_FindsColumns(t *testing.T) {
	for _, c := range []struct {
		kind    Kind
		header  string
		choices Choices
		want    string // the roles, or a part of the error
	}{
		{Items, "movieId,title,genres", Choices{}, "map[id:movieId]"},
		{Items, "name,SKU", Choices{}, "map[id:sku]"},
		{Items, "sku,id,name", Choices{}, "map[id:id]"},
		{Items, "sku,isbn", Choices{}, `the columns "sku", "isbn" could each be the id; choose one with --id-column`},
		{Items, "sku,isbn", Choices{Columns: map[Role]string{ID: "ISBN"}}, "map[id:isbn]"},
		{Items, "name,category_id", Choices{}, `the file has "name", "category_id"; choose one with --id-column`},
		{Items, "id,name", Choices{Columns: map[Role]string{ID: "ean"}}, `--id-column: there is no column "ean"`},
		{Items, "id,name", Choices{Columns: map[Role]string{ID: "id,ean"}}, `--id-column: there is no column "ean"`},
		{Signals, "userId,movieId,rating,timestamp", Choices{}, "map[item:movieId rating:rating time:timestamp user:userId]"},
		{Signals, "id,user_id,item_id,event,rating", Choices{}, "map[item:item_id signal:event user:user_id]"},
		{Signals, "user,item,rating", Choices{Signal: "buy"}, "map[item:item user:user]"},
		{Signals, "user,item,rating", Choices{Columns: map[Role]string{Weight: "rating", User: ""}}, "map[item:item weight:rating]"},
		{Signals, "user,item,event", Choices{Signal: "buy", Columns: map[Role]string{Signal: "event"}}, "pass only one of them"},
		{Signals, "id,user", Choices{}, "choose one with --item-column"},
		{Signals, "item,date,time", Choices{}, "choose one with --time-column"},
		{Embeddings, "id,embedding", Choices{}, "map[item:id vector:embedding]"},
		{Embeddings, "id,title", Choices{}, "choose one with --vector-column"},
	} {
		row := "1" + strings.Repeat(",2", strings.Count(c.header, ","))
		f, err := Open(strings.NewReader(c.header+"\n"+row+"\n"), "file", table.Options{}, c.kind, c.choices)
		var got string
		if _, ok := errors.AsType[*ColumnError](err); ok {
			got = err.Error()
		} else if err != nil {
			t.Fatal(err)
		} else {
			got = fmt.Sprint(f.Columns)
		}
		if !strings.Contains(strings.ToLower(got), strings.ToLower(c.want)) {
			t.Errorf("%s with %s: %s, want %s", c.kind, c.header, got, c.want)
		}
	}
}

func TestLines(t *testing.T) {
	for name, c := range map[string]struct {
		kind    Kind
		text    string
		choices Choices
		want    []string
	}{
		"ids keep their spelling": {Items, "id,price,key\n1,2.5,C\n007,3,D\n1.0,4,E\n,5,F\n", Choices{}, []string{
			`"id":"1","attrs":{"price":2.5,"key":"C"}`, `"id":"007","attrs":{"price":3,"key":"D"}`, `"id":"1.0","attrs":{"price":4,"key":"E"}`,
			"line 5: the id (column id) is empty",
		}},
		"numeric ids of JSON": {Items, `{"id":12345678901234567890}`, Choices{}, []string{`"id":"12345678901234567890","attrs":{}`}},
		// The cluster recognizes a file by these bytes, so they must not change.
		"ratings": {Signals, "userId,movieId,rating,timestamp\n1,007,4.5,964982703\n01,7,2.0,1970-01-02\n,7,5,964982703\n1,7,5,\n", Choices{}, []string{
			`"item":"007","signal":"rating","user":"1","weight":4.5,"ts":964982703000`,
			`"item":"7","signal":"low_rating","user":"01","ts":"1970-01-02T00:00:00Z"`,
			`"item":"7","signal":"rating","weight":5,"ts":964982703000`,
			"line 5: the time (column timestamp) is empty",
		}},
		"a scale of ten": {Signals, "item,rating\na,4\nb,9\n", Choices{}, []string{`"item":"a","signal":"low_rating"`, `"item":"b","signal":"rating","weight":9`}},
		"thumbs":         {Signals, "item,rating\na,0\nb,1\n", Choices{}, []string{`"item":"a","signal":"low_rating"`, `"item":"b","signal":"rating"`}},
		"no dislikes":    {Signals, "item,rating\na,2\n", Choices{DislikeUpTo: new(0.0)}, []string{`"item":"a","signal":"rating","weight":2`}},
		"letter case": {Signals, "item,event,weight\na,VIEW,1\na,View,2\na,addToCart,\na,ADDTOCART,1\na,view,0\n", Choices{}, []string{
			`"item":"a","signal":"view"`, `"item":"a","signal":"view","weight":2`, `"item":"a","signal":"addToCart"`, `"item":"a","signal":"addToCart"`,
			"line 6: the weight (column weight) is 0, expected 0.001 to 1000000",
		}},
		"a vector in a cell": {Embeddings, "item,vector\na,\"[1,2.5]\"\n", Choices{}, []string{`"item":"a","vector":[1,2.5]`}},
		"a vector in columns": {Embeddings, "id,d10,d2,title,d1\na,3,2,x,1\nb,3,,x,1\n", Choices{}, []string{
			`"item":"a","vector":[1,2,3]`, "line 3: the vector lacks a number: column d2 is empty",
		}},
	} {
		if got := convert(t, c.text, c.kind, c.choices); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func TestLines_AreTheSameForEverySavedForm(t *testing.T) {
	want := convert(t, "user,item,event,weight,timestamp\n1,007,view,1.5,1700000000\n2,8,buy,2,1700000060\n", Signals, Choices{})
	for _, text := range []string{
		"\ufeffTimestamp;ITEM;User;Event;Weight\r\n2023-11-14 22:13:20;007;1;VIEW;1,5\r\n;;;;\r\n2023-11-14 22:14:20;8;2;Buy;2,0\r\n",
		"Events of November\n\nuser_id\titem_id\tsignal\tweight\tts\tnote\n1\t007\tview\t1.50\t1700000000000\tx\n2\t8\tbuy\t2\t1700000060000\ty\n",
		`[{"user":1,"item":"007","event":"view","weight":1.5,"ts":"2023-11-14T23:13:20+01:00"},{"item":8,"user":"2","event":"buy","weight":2.0,"ts":"2023-11-14T22:14:20Z"}]`,
	} {
		if got := convert(t, text, Signals, Choices{}); len(got) != 2 || !slices.Equal(got, want) {
			t.Errorf("%q:\n%q, want\n%q", text, got, want)
		}
	}
}

func TestSurvey_RefusesAColumnOfTooManyTypes(t *testing.T) {
	text := "item,type\n"
	for i := range maxTypes + 1 {
		text += fmt.Sprintf("a,t%d\n", i)
	}
	if _, err := open(t, text, Signals, Choices{}).Survey(now); err == nil || !strings.Contains(err.Error(), "at most 64 signal types") {
		t.Errorf("the error is %v", err)
	}
}

func TestMakePlan_HalfLife(t *testing.T) {
	collection := func(halfLife time.Duration, inUse bool) *api.CollectionAnswer {
		return &api.CollectionAnswer{HalfLifeMS: halfLife.Milliseconds(), InUse: inUse, Signals: map[string]api.SignalType{"view": {Weight: 1}}}
	}
	old, mixed := []int{3000, 6000, 9000}, []int{1, 300, 300}
	for name, c := range map[string]struct {
		have  *api.CollectionAnswer
		days  []int // the ages of the events
		asked time.Duration
		want  string
	}{
		"recent events":             {nil, []int{1, 20, 40}, 0, "7d declared"},
		"old events":                {nil, old, 0, "7d declared warned"},
		"after the items":           {collection(7*day, false), old, 0, "7d warned"},
		"a year up to now":          {collection(7*day, false), mixed, 0, "7d"},
		"events in the future":      {collection(7*day, false), []int{-5, 6000}, 0, "7d warned"},
		"the flag wins":             {collection(7*day, false), old, day, "1d declared warned"},
		"a declared half-life":      {collection(day, false), old, 0, "refused, 7300d"},
		"signals exist":             {collection(7*day, true), old, 0, "7d warned"},
		"some events count":         {collection(7*day, true), mixed, 0, "7d"},
		"the flag confirms":         {collection(7*day, true), old, 7 * day, "7d warned"},
		"the flag would reweigh":    {collection(7*day, true), old, year, "refused, 365d"},
		"a repeated import":         {collection(20*year, true), old, 0, "7300d"},
		"events older than a limit": {collection(day, true), []int{50000}, 0, "refused, 36500d"},
	} {
		text := "item,ts\n"
		for _, d := range c.days {
			text += "a," + now.AddDate(0, 0, -d).Format(time.RFC3339) + "\n"
		}
		s, types := survey(t, text, Choices{}, nil)
		p, err := MakePlan(c.have, s, types, c.asked)
		got := Duration(p.HalfLife)
		if p.Declare {
			got += " declared"
		}
		if len(p.Warnings) > 0 {
			got += " warned"
		}
		if e, ok := errors.AsType[*HalfLifeError](err); ok {
			got = "refused, " + Duration(e.Suitable)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s (%v)", name, got, c.want, err)
		}
	}
}

func TestMakePlan_AddsTypesAndKeepsAllOtherSettings(t *testing.T) {
	have := &api.CollectionAnswer{
		HalfLifeMS: day.Milliseconds(), InUse: true, Signals: map[string]api.SignalType{"Buy": {Weight: 20}}, Attributes: map[string]string{"price": "number"},
		Dimension: new(3), Search: api.SearchSettings{Language: "german"}, NewItemScore: 5, Sharded: true,
	}
	before := maps.Clone(have.Signals)
	s, types := survey(t, "item,event\na,buy\na,impression\na,dislike\na,click\n", Choices{}, have.Signals)
	p, err := MakePlan(have, s, types, 0)
	want := api.Schema{
		HalfLife: "24h0m0s", Attributes: have.Attributes, Dimension: 3, Search: &have.Search, PersonalFeeds: new(false), NewItemScore: 5, Sharded: true,
		Signals: map[string]api.SignalType{"Buy": {Weight: 20}, "impression": {Means: "seen"}, "dislike": {Means: "dislike"}, "click": {Weight: 1}},
	}
	if err != nil || !p.Declare || !reflect.DeepEqual(p.Schema, want) || !maps.Equal(have.Signals, before) {
		t.Errorf("the plan is %+v, %v; want the schema %+v", p, err, want)
	}
}

func TestRefusedFile_HasNoFormulaAndReplacesNoFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.refused.csv")
	if err := os.WriteFile(path, []byte("corrected"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := &RefusedFile{Path: path, Form: table.Description{Delimiter: ",", Columns: []table.Column{{Name: "id"}, {Name: "=name"}}}}
	for i, row := range []string{`=1+1,-2.5`, `" @SUM(A1)","a;+B2"`, `-1+1,"broken`} {
		if err := f.Add(Refusal{Line: i + 2, Reason: "=why", Row: row}); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(strings.TrimSuffix(path, ".csv") + "-2.csv")
	if err != nil {
		t.Fatal(err)
	}
	got, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	want := [][]string{
		{"line", "reason", "id", "'=name"},
		{"2", "'=why", "'=1+1", "-2.5"},
		{"3", "'=why", "' @SUM(A1)", "a;'+B2"},
		{"4", "'=why", `'-1+1,"broken`, ""},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the file has %q, %v; want %q", got, err, want)
	}
	if kept, err := os.ReadFile(path); err != nil || string(kept) != "corrected" {
		t.Errorf("the earlier file has %q, %v", kept, err)
	}
}

// An import can be killed at any time, and the cluster refuses a row after the importer has refused later ones.
func TestRefusedFile_IsCompleteBeforeItIsClosed(t *testing.T) {
	f := &RefusedFile{Path: filepath.Join(t.TempDir(), "a.csv")}
	defer func() { _ = f.Close() }()

	err := errors.Join(f.AddEarlier(Refusal{2, "then", "a"}), f.Add(Refusal{9, "bad", "c"}), f.Add(Refusal{5, "late", "b"}))
	text, _ := os.ReadFile(f.Path)
	if want := "line,reason,row\n2,then,a\n9,bad,c\n5,late,b\n"; err != nil || string(text) != want {
		t.Errorf("the file has %q, want %q: %v", text, want, err)
	}
	if f.Count != 2 || f.Earlier != 1 || f.First[0].Line != 5 {
		t.Errorf("it counts %d and %d earlier rows, and the first are %v", f.Count, f.Earlier, f.First)
	}
}

func TestRefusedFile_IsMarkedAsUTF8IfTheInputIsNot(t *testing.T) {
	f := &RefusedFile{Path: filepath.Join(t.TempDir(), "a.csv"), Form: table.Description{Encoding: "shift_jis"}}
	if err := errors.Join(f.Add(Refusal{Line: 2, Reason: "why", Row: "大阪"}), f.Close()); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(f.Path); string(text) != "\ufeffline,reason,row\n2,why,大阪\n" {
		t.Errorf("the file has %q: %v", text, err)
	}
}

func TestRefusedFile_MovesOutOfADirectoryThatCannotBeWritten(t *testing.T) {
	testenv.NeedsLinux(t, "/sys, where not even root can make a file")
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)

	f := &RefusedFile{Path: "/sys/a.refused.csv"}
	if err := errors.Join(f.Add(Refusal{Line: 2, Reason: "why", Row: "a"}), f.Close()); err != nil || f.Path != filepath.Join(dir, "a.refused.csv") {
		t.Errorf("the file is %s: %v", f.Path, err)
	}
}
