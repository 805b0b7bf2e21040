package table

import (
	"slices"
	"strings"
	"testing"
)

func jsonLines(objects ...string) string { return strings.Join(objects, "\n") }

func TestDescribe_NotesDatesThatStayText(t *testing.T) {
	csv := func(cells ...string) string { return "id;opened\nx;" + strings.Join(cells, "\nx;") + "\n" }
	for _, c := range []struct{ file, want string }{
		{csv("4/13/2019", "TBD", "5/14/2019"), `…"TBD" on line 3 is not a date; --date opened reads…`},
		{csv("2019-04-13", "soon", "2019-05-14"), `…"soon" on line 3 is not a date…`},
		{csv("13.04.2019", "31.02.2019", "14.05.2019"), `…"31.02.2019" on line 3 is not a date…`},
		{csv("4/13/19", "TBD", "5/14/19"), `…"TBD" on line 3 is not a date; --date opened with --date-order…`},
		{csv("3 Apr 2019", "4 Apr 2019", "5 Apr 2019", "TBD", "2019", "?"), `…3 cells are not dates…"TBD"…"2019"…"?"…`},
		{jsonLines(`{"opened":"2019-04-13"}`, `{"opened":"TBD"}`), `…"TBD" on line 2 is not a date…`},
		{jsonLines(`{"opened":"4/13/2019"}`, `{"opened":"5/14/2019"}`), `…dates such as "4/13/2019"…--date opened…`},
		{jsonLines(`{"opened":"2019-04-13"}`, `{"opened":"2019-04-14"}`), ""},
		{csv("4/13/2019", "5/14/2019"), ""},
		{csv("Heat", "Alien", "9/11/2001"), ""},
		{csv("1.2.10", "1.2.11", "beta"), ""},
	} {
		r, err := Open(strings.NewReader(c.file), "f", Options{})
		if err != nil {
			t.Fatal(err)
		}

		if got := strings.Join(r.Describe().Notes, "\n"); !matches(got, c.want) {
			t.Errorf("%q: the notes are %q, want %q", c.file, got, c.want)
		}
	}
}

func TestNext_ReadsAChosenDateColumn(t *testing.T) {
	want := rows(`opened="2019-04-13"`, `refused …"TBD" is not a date`, `opened="2019-05-04"`)
	for _, file := range []string{
		"opened\n4/13/2019\nTBD\n5/4/2019\n",
		jsonLines(`{"opened":"4/13/2019"}`, `{"opened":"TBD"}`, `{"opened":"5/4/2019"}`),
	} {
		got := fileCase{file: file, opts: Options{Dates: []string{"opened"}}}.read(t)
		if !slices.EqualFunc(got, want, matches) {
			t.Errorf("%q:\n%q, want\n%q", file, got, want)
		}
	}
}
