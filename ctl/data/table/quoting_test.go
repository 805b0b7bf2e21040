package table

import (
	"slices"
	"strings"
	"testing"
)

func TestQuoting_FlagsReadEachDialect(t *testing.T) {
	escape, single, none := Options{Escape: "backslash"}, Options{Quote: "'"}, Options{Quote: "none"}
	check(t, []fileCase{
		{name: "escaped quotes", file: "id,t,n\n" + `1,"a \"b\", c",2` + "\n" + `2,"12\"",\N` + "\n" + `3,"C:\\",4`, opts: escape,
			want: rows(`id=1 t="a \"b\", c" n=2`, `id=2 t="12\""`, `id=3 t="C:\\" n=4`)},
		{name: "MySQL without quotes", file: "id,t,n\n1,a\\,b,2\n2,c\\\r\nd,3\n", opts: escape, want: rows(`id=1 t="a,b" n=2`, `id=2 t="c\nd" n=3`)},
		{name: "PostgreSQL", file: "id\tt\n1\ta\\tb\\nc\\\\n\n2\t\\N\n", opts: escape, want: rows(`id=1 t="a\tb\nc\\n"`, `id=2`)},
		{name: "single quotes", file: "'id','t'\n1,'it''s, \"a\"'\n2,'b\nc'\n", opts: single, want: rows(`id=1 t="it's, \"a\""`, `id=2 t="b\nc"`)},
		{name: "both", file: "id,t\n" + `1,'it\'s'`, opts: Options{Quote: "single", Escape: `\`}, want: rows(`id=1 t="it's"`)},
		{name: "no quotes", file: "id\tt\n1\t\"a\n2\t12\"\n3\t\"b\"\n", opts: none, want: rows(`id=1 t="\"a"`, `id=2 t="12\""`, `id=3 t="\"b\""`)},
		{name: "single quotes as text", file: "id,t\n1,'a'\n", opts: Options{Quote: "double"}, want: rows(`id=1 t="'a'"`)},
		{name: "unknown", file: "id\n", opts: Options{Quote: "`"}, want: rows("failed --quote …")},
	})
}

func TestQuoting_RefusalsNameTheFlag(t *testing.T) {
	const header = "id,t,n\n"
	check(t, []fileCase{
		{name: "escaped quotes", file: header + `1,"a \"b\"",2`, want: rows("refused line 2: …--escape backslash…")},
		{name: "an escaped quote before a comma", file: header + `1,"12\", red",2`, want: rows("refused line 2: …--escape backslash…")},
		{name: "escaped quotes in TSV", file: "id\tt\n1\t" + `"a \"b\" c"`, want: rows("refused line 2: …--escape backslash…")},
		{name: "an escaped comma", file: header + `1,a\,b,` + "\n", want: rows("refused line 2: …--escape backslash…")},
		{name: "an escaped line break", file: header + "1,a\\\nb,2\n2,c,3\n", want: rows("refused line 2: …--escape backslash…", `id=2 t="c" n=3`)},
		{name: "a comma in single quotes", file: header + "1,'a,b',\n2,c,3\n", want: rows("refused line 2: …--quote single…", `id=2 t="c" n=3`)},
		{name: "both", file: header + `1,'it\'s, a',2` + "\n", want: rows("refused line 2: …--quote single --escape backslash…")},
		{name: "a column in single quotes", file: header + "1,'a',2\n2,'b',3\n", want: rows(`failed f: line 2: each value of column "t"…--quote single…`)},
		{name: "a header in single quotes", file: "'id','t'\n1,a\n", want: rows("failed f: line 1: …--quote single…")},
		{name: "quotes that pair up in TSV", file: "id\tt\n1\t\"a\n2\t12\"\n", want: rows("refused line 2: …--quote none…")},
		{name: "a bare quote", file: header + "1,\"a,2\n", want: rows("refused line 2: …--quote none…")},
		{name: "apostrophes and paths", file: header + "1,'Til Tuesday\n2,C:\\new,3\n3,\"a,b\"\n", want: rows(`id=1 t="'Til Tuesday"`, `id=2 t="C:\\new" n=3`, `id=3 t="a,b"`)},
	})
}

func TestQuoting_NotesCellsThatAnotherDialectChanges(t *testing.T) {
	for file, want := range map[string]string{
		"id\tt\n1\ta\\nb\n":                 "Backslashes…--escape backslash…",
		"id,t\n1,'it''s'\n2,b\n":            "Single quotes…--quote single…",
		"id\tt\n1\t\"Heroes\"\n2\t12\" a\n": `The quotes around "Heroes" on line 2…--quote none…`,
	} {
		r, err := Open(strings.NewReader(file), "f", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Describe().Notes; !slices.EqualFunc(got, rows(want), matches) {
			t.Errorf("%q: got the notes %q, want %q", file, got, want)
		}
	}
}
