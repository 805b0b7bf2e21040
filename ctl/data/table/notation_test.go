package table

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // The tests must not depend on the zones of the machine.
)

func zoneNamed(t testing.TB, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

func notesOf(t *testing.T, c fileCase) (notes []string) {
	t.Helper()
	r, err := Open(strings.NewReader(c.file), "f", c.opts)
	if err != nil {
		t.Fatal(err)
	}
	for name, to := range c.types {
		if err := r.SetType(name, to); err != nil {
			t.Fatal(err)
		}
	}
	return slices.DeleteFunc(r.Describe().Notes, func(note string) bool { return !strings.Contains(note, "--notation") })
}

// notatedColumn is a column whose cells stay as they are written without the flag.
type notatedColumn struct {
	notation, name string
	cells, want    []string // An empty want is no attribute.
}

var notatedColumns = []notatedColumn{
	{"spreadsheet", "barcode", rows("'0200000000011", "'4006381333931"), rows(`"0200000000011"`, `"4006381333931"`)},
	{"spreadsheet", "sku", rows("'ab-1", "'12", "'a b", "x"), rows(`"ab-1"`, `"12"`, `"a b"`, `"x"`)},
	{"spreadsheet", "plz", rows(`="00123"`, `="12345"`, `=""`), rows(`"00123"`, `"12345"`, "")},
	{"spreadsheet", "x", rows("'123", "'12", "'+49 30 1", "'Tis", "'80s"), rows(`"123"`, `"12"`, `"+49 30 1"`, `"'Tis"`, `"'80s"`)},
	{"mongodb", "x", rows("ObjectId(65aa)", `ObjectId("1234")`, "ObjectId('1e10')"), rows(`"65aa"`, `"1234"`, `"1e10"`)},
	{"mongodb", "x", rows("NumberLong(5)", `NumberDecimal("1.234")`, "Long('7')", `NumberDecimal("NaN")`), rows("5", "1.234", "7", "")},
	{"mongodb", "x", rows(`NumberLong("9007199254740993")`), rows(`"9007199254740993"`)},
	{"mongodb", "x", rows(`ISODate("2025-04-03T14:30:00Z")`), rows(`"2025-04-03T14:30:00Z"`)},
	{"null", "x", rows("NULL", "oak", "null", "Null", "None"), rows("", `"oak"`, "", `"Null"`, `"None"`)},
	{"times", "x", rows("2025-01-13 08:00:00 CET", "2025-07-13 08:00:00 CEST"), rows(`"2025-01-13T08:00:00+01:00"`, `"2025-07-13T08:00:00+02:00"`)},
	{"times", "x", rows("03.01.2025 08:00:00.25 CET", "infinity"), rows(`"2025-01-03T08:00:00.25+01:00"`, `"infinity"`)},
	{"times", "x", rows("01/13/2025 08:00:00 EST", "02/03/2025 08:00:00 EST"), rows(`"2025-01-13T08:00:00-05:00"`, `"2025-02-03T08:00:00-05:00"`)},
	{"times", "x", rows("Mon Jan 13 08:00:00 2025 JST", "Mon Jan 13 08:00:00 CET 2025"), rows(`"2025-01-13T08:00:00+09:00"`, `"2025-01-13T08:00:00+01:00"`)},
	{"times", "x", rows("Mon 13 Jan 08:00:00 2025 CET", "Mon 13 Jan 08:00:00 2025"), rows(`"2025-01-13T08:00:00+01:00"`, `"2025-01-13T08:00:00"`)},
	{"json", "x", rows(`{"type": "Point", "coordinates": [13.4, 52.5]}`), rows(`{"type":"Point","coordinates":[13.4,52.5]}`)},
	{"json", "x", rows(`[{"a":1}]`, "[]", "{}", "soon"), rows(`[{"a":1}]`, "[]", "{}", `"soon"`)},
}

func TestNotation_IsNotedOrDecoded(t *testing.T) {
	for _, c := range notatedColumns {
		file := "n\t" + c.name + "\n"
		var written, decoded []string
		for i, cell := range c.cells {
			file += "1\t" + cell + "\n"
			quoted, _ := json.Marshal(cell)
			written = append(written, "n=1 "+c.name+"="+string(quoted))
			decoded = append(decoded, strings.TrimSuffix("n=1 "+c.name+"="+c.want[i], " "+c.name+"="))
		}

		plain := fileCase{name: c.cells[0] + " as written", file: file, want: written}
		flagged := fileCase{name: c.cells[0], file: file, opts: Options{Notations: rows(c.notation)}, want: decoded}
		check(t, []fileCase{plain, flagged})

		want := rows(`Column "` + c.name + `" has cells such as ` + excerpt([]byte(c.cells[0])) + " on line 2…--notation " + c.notation + " …")
		if got := notesOf(t, plain); !slices.EqualFunc(got, want, matches) {
			t.Errorf("got the notes %q, want %q", got, want)
		}
		if got := notesOf(t, flagged); len(got) > 0 {
			t.Errorf("with the flag, the notes are %q", got)
		}
	}
}

func TestNotation_LeavesOrdinaryCellsAlone(t *testing.T) {
	for _, cell := range rows(
		"'Tis the Season", "'71", "'71 (2014)", "'80s", "'68 Comeback", "'98-99", "'NSYNC", "'", "=SUM(A1)", "Double(2)", "Long(er)", "Null", `"NULL"`,
		"NULL pointer", "{a}", "{}", "[1]", "[REC]", "2025-04-03 10:00 Hall", "2025-04-03 10:00 TBD", "2025-04-03 10:00 +0200 CEST", "10:00 CET",
	) {
		plain := fileCase{file: "n\ttitle\n1\t" + cell + "\n2\tHeat\n"}
		if got := notesOf(t, plain); len(got) > 0 {
			t.Errorf("%s gets the notes %q", cell, got)
		}
		check(t, []fileCase{{name: cell, file: plain.file, opts: Options{Notations: Notations()}, want: plain.read(t)}})
	}
}

func TestNotation_IsNotedOnceAndOnlyWhereItStays(t *testing.T) {
	for _, c := range []fileCase{
		{file: "id,a,b,price\n1,NULL,NULL,NULL\n2,x,y,5\n", want: rows(`Column "a" …--notation null reads an empty cell, also in "b".`)},
		{file: "id,at,empty\n1,NULL,NULL\n2,2025-04-03,NULL\n"},
		{file: "id,a\n1,NULL\n2,x\n", opts: Options{Lists: rows("a")}},
		{file: "id,a\n1,ObjectId(65aa)\n", types: map[string]Type{"a": Skip}},
		{file: "id,a\n1,2025-04-03 10:00 CET\n", opts: Options{Text: rows("a")}},
		{file: `{"id":1,"a":"NULL","b":{"c":1}}`},
		{file: `"id","a"` + "\n" + `"1","NULL"` + "\n" + `"2","x"`, want: rows("…--notation null…")},
		{file: "a,b\n,ObjectId(65aa)\n", types: map[string]Type{"a": Skip, "b": Skip, "a,b": ID}, want: rows(`Column "a,b" …--notation mongodb…`)},
		{file: "id,a\n1,2025-01-03 10:00 CST\n", opts: Options{Notations: rows("times")}, want: rows("…--time-zone…America/Chicago or Asia/Shanghai.")},
		{file: "id\ta\n1\t{'80s,\"hard rock\"}\n", opts: Options{Lists: rows("a")}, want: rows("…--notation arrays…")},
	} {
		if got := notesOf(t, c); !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%q: got the notes %q, want %q", c.file, got, c.want)
		}
	}
}

func TestNotation_InRolesListsAndJSON(t *testing.T) {
	all, timed := Options{Notations: Notations()}, map[string]Type{"at": Time}
	lists := Options{Notations: Notations(), Lists: rows("a")}
	check(t, []fileCase{
		{
			name: "lists", opts: lists, file: "n\ta\n1\t{'80s,\"hard rock\"}\n2\t[red, dark blue]\n3\t[{\"$oid\":\"65aa\"}]\n4\t{}\n",
			want: rows(`n=1 a=["'80s","hard rock"]`, `n=2 a=["red","dark blue"]`, `n=3 a=["65aa"]`, "n=4 a=[]"),
		},
		{name: "two in a cell", opts: all, file: "n\ta\n1\t{\"b\":{\"$oid\":\"65aa\"}}\n", want: rows(`n=1 a={"b":"65aa"}`)},
		{name: "chosen text", opts: Options{Notations: Notations(), Text: rows("a")}, file: "n\ta\n1\t{\"b\":1}\n", want: rows(`n=1 a="{\"b\":1}"`)},
		{
			name: "strings of JSON", opts: all, file: `{"a":"ObjectId(12)","at":"13.01.2025 08:00:00 CET","geo":"{\"lat\":1}","b":"NULL"}`,
			want: rows(`a="12" at="2025-01-13T08:00:00+01:00" geo={"lat":1} b="NULL"`),
		},
		{name: "an event", opts: all, types: timed, file: "n,at\n1,2025-01-13 08:00:00 CET\n", want: rows(`n=1 at="2025-01-13T07:00:00Z"`)},
		{name: "an event without the flag", types: timed, file: "n,at\n1,ISODate(2025-01-13T08:00:00Z)\n", want: rows("failed …--notation mongodb…")},
		{name: "an ambiguous event", opts: all, types: timed, file: "n,at\n1,2025-01-13 08:00:00 IST\n", want: rows("failed …--time-zone…Asia/Kolkata…")},
		{name: "an ambiguous order", opts: all, file: "n,at\n1,01/02/2025 08:00:00 CET\n", want: rows("failed …--date-order…")},
		{name: "a typo", opts: Options{Notations: rows("mongo")}, file: "n\n1\n", want: rows(`failed --notation "mongo" is unknown…mongodb…`)},
	})
}

func TestNotation_TakesAbbreviationsFromTheZone(t *testing.T) {
	for _, c := range []struct{ zone, cell, want string }{
		{"America/Chicago", "2025-01-13 08:00:00 CST", "2025-01-13T08:00:00-06:00"},
		{"Asia/Shanghai", "2025-01-13 08:00:00 CST", "2025-01-13T08:00:00+08:00"},
		{"America/Chicago", "2025-07-13 08:00:00 CST", "2025-07-13T08:00:00-06:00"},
		{"America/Chicago", "2025-11-02 01:30:00 CDT", "2025-11-02T01:30:00-05:00"},
		{"America/Chicago", "2025-11-02 01:30:00 CST", "2025-11-02T01:30:00-06:00"},
		{"Europe/Moscow", "2012-01-13 08:00:00 MSK", "2012-01-13T08:00:00+04:00"},
		{"Europe/Dublin", "2025-07-13 08:00:00 IST", "2025-07-13T08:00:00+01:00"},
		{"Europe/Berlin", "2025-01-13 08:00:00 CST", "2025-01-13 08:00:00 CST"},
	} {
		opts := Options{Notations: rows("times"), Location: zoneNamed(t, c.zone)}
		check(t, []fileCase{{name: c.zone + " " + c.cell, file: "n,at\n1," + c.cell + "\n", opts: opts, want: rows(`n=1 at="` + c.want + `"`)}})
	}
}

// The aliases by which a file of signals is recognized must not depend on flags.
func TestNotation_LeavesCellsAsWritten(t *testing.T) {
	r, err := Open(strings.NewReader("item,user\nObjectId(65aa),NULL\n"), "f", Options{Notations: Notations()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Next(); err != nil {
		t.Fatal(err)
	}
	if got, want := r.Cells(), rows("ObjectId(65aa)", "NULL"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzNotations(f *testing.F) {
	for _, c := range notatedColumns {
		f.Add(c.cells[0], false)
		f.Add(c.cells[0], true)
	}
	f.Add(`{"$undefined":true}`, false)
	f.Add(`[red, blue]`, true)
	f.Fuzz(func(t *testing.T, text string, inJSON bool) {
		file := "n,a\n1,\"" + strings.ReplaceAll(text, `"`, `""`) + "\"\n"
		if inJSON {
			quoted, _ := json.Marshal(text)
			file = `{"n":1,"a":` + string(quoted) + "}"
		}

		for _, opts := range []Options{{}, {Notations: Notations()}, {Notations: Notations(), Lists: rows("a")}} {
			r, err := Open(strings.NewReader(file), "f", opts)
			if err != nil {
				return
			}
			r.Describe()
			row, _ := r.Next()
			for _, f := range row.Fields {
				if !json.Valid(f.JSON) || slices.Contains(f.JSON, '\n') {
					t.Fatalf("%q gives %q", text, f.JSON)
				}
			}
		}
	})
}
