package table

import (
	"encoding/csv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestDelimited_Headers(t *testing.T) {
	check(t, []fileCase{
		{name: "only a header", file: "id,title\n"},
		{name: "one column", file: "id\na\nb\n", want: rows(`id="a"`, `id="b"`)},
		{name: "one column with a comma", file: "id\na\nb,c\nd\n", want: rows(`id="a"`, "refused line 3: …", `id="d"`)},
		{name: "bars in every row", file: "name,tags\na,x|y|z\nb,x|y|z\n", want: rows(`name="a" tags="x|y|z"`, `name="b" tags="x|y|z"`)},
		{name: "a header's likeness in a cell", file: "id;t\n1;\"a\n\t\tb\"\n2;c\t\td\n", want: rows(`id=1 t="a\n\t\tb"`, `id=2 t="c\t\td"`)},
		{name: "repeated and missing names", file: "id,Tag,tag,,tag_2\n1,a,b,c,d\n", want: rows(`id=1 tag="a" tag_3="b" column_4="c" tag_2="d"`)},
		{name: "camel case", file: "movieId,Year\n1,2\n", want: rows(`movieId=1 year=2`)},
		{name: "kept case", file: "ID,Year\n1,2\n", opts: Options{KeepCase: true}, want: rows(`ID=1 Year=2`)},
		{name: "numbers as names", file: "id,0,1\na,2,3\n", want: rows(`id="a" 0=2 1=3`)},
		{name: "a title as wide as the table", file: "Catalogue, spring\n\nname,price\na,1\n", want: rows(`name="a" price=1`)},
		{name: "a title directly above", file: "Catalogue, spring\nid,price\na,1\n", want: rows(`id="a" price=1`)},
		{name: "an empty row below the header", file: "slug,name\n\na,b\nc,d\n", want: rows(`slug="a" name="b"`, `slug="c" name="d"`)},
		{name: "id as a value", file: "slug,lang\na,id\nb,en\n", want: rows(`slug="a" lang="id"`, `slug="b" lang="en"`)},
		{name: "a title with a stray quote", file: "\"Spring\nid,t\n1,a\n", want: rows(`id=1 t="a"`)},
		{name: "no header", file: "1,a\n2,b\n", want: rows(`failed f: line 1: "1,a" looks like data…--header…`)},
		{name: "given names", file: "1,a\n", opts: Options{Header: rows("id", "T")}, want: rows(`id=1 T="a"`)},
		{name: "given line", file: "id,x\nname,2024\na,1\n", opts: Options{HeaderLine: 2}, want: rows(`name="a" 2024=1`)},
		{name: "replaced names", file: "a,b\n1,2\n", opts: Options{HeaderLine: 1, Header: rows("id", "n")}, want: rows(`id=1 n=2`)},
		{name: "a line past the end", file: "id\n", opts: Options{HeaderLine: 9}, want: rows("failed f: --header-line 9: …")},
		{name: "brackets", file: "[a],[b]\n1,2\n", want: rows(`[a]=1 [b]=2`)},
	})
}

func TestDelimited_IrregularRows(t *testing.T) {
	const header = "id,t,n\n"
	check(t, []fileCase{
		{name: "short", file: header + "1,a\n2\n3,,4\n", want: rows(`id=1 t="a"`, `id=2`, `id=3 n=4`)},
		{name: "long", file: header + "1,a,b,2\n2,c,3\n", want: rows("refused line 2: the row has 4 cells, but there are 3 columns…", `id=2 t="c" n=3`)},
		{name: "shifted into an empty cell", file: header + "1,Café, noir,\n2,c,3\n", want: rows("refused line 2: the row has 4 cells…", `id=2 t="c" n=3`)},
		{name: "a number shifted into a usually filled cell", file: "id,n,size\na,2,L\nb,1,299.5,\n", want: rows(`id="a" n=2 size="L"`, "refused line 3: the row has 4 cells…")},
		{name: "a number shifted before empty cells", file: "id,n,was,ean\na,1,299.5,,\nb,2,,\n", want: rows("refused line 2: the row has 5 cells…", `id="b" n=2`)},
		{name: "a number shifted beside trailing delimiters", file: "id,n,was\na,1,299.5,,\nb,2,,\nc,3,,\n", want: rows("refused line 2: the row has 5 cells…", `id="b" n=2`, `id="c" n=3`)},
		{name: "a number shifted into an optional cell", file: "id,n,sale\na,1,299.5,\nb,2,\nc,3,\n", want: rows("refused line 2: the row has 4 cells…", `id="b" n=2`, `id="c" n=3`)},
		{name: "a trailing delimiter in one row", file: header + "1,a,2,\n2,b,3\n", want: rows(`id=1 t="a" n=2`, `id=2 t="b" n=3`)},
		{name: "a trailing delimiter in most rows", file: header + "1,a,2,\n2,b,3,\n3,c,\n", want: rows(`id=1 t="a" n=2`, `id=2 t="b" n=3`, `id=3 t="c"`)},
		{name: "footer", file: header + "1,a,2\n(1 row)\n", want: rows(`id=1 t="a" n=2`, "refused line 3: the line has no delimiter…")},
		{name: "total", file: header + "1,a,2\nTotal,,2\n\n", want: rows(`id=1 t="a" n=2`, "refused line 3: the last row is a total…")},
		{name: "units", file: header + ",,kg\n1,a,2\n", want: rows("refused line 2: …second header…", `id=1 t="a" n=2`)},
		{name: "an empty first cell", file: header + ",b,\n1,a,2\n", want: rows(`t="b"`, `id=1 t="a" n=2`)},
		{name: "Markdown fence", file: "```csv\n" + header + "1,a,2\n```\n", want: rows(`id=1 t="a" n=2`)},
		{name: "TSV whose quotes pair up", file: "id\tt\n1\t\"a\n2\t12\"\n", want: rows("refused line 2: a quoted cell encloses…")},
		{name: "quotes as text", file: header + "1,12\" pizza,2\n2,\"Weird Al\" Yankovic,3\n", want: rows(`id=1 t="12\" pizza" n=2`, `id=2 t="\"Weird Al\" Yankovic" n=3`)},
		{name: "unclosed quote", file: header + "1,\"a,2\n2,b,3\n3,\"c\",4\n", want: rows("refused line 2: cell 2 has a stray quote…", `id=2 t="b" n=3`, `id=3 t="c" n=4`)},
		{name: "closed by a later row", file: header + "1,\"a,2\n2,b,3\n3,c,4\"\n", opts: Options{Text: rows("n")}, want: rows("refused line 2: …stray quote…", `id=2 t="b" n="3"`, `id=3 t="c" n="4\""`)},
		{name: "enclosed rows", file: header + "1,\"a,2\n2,b,3\n3,c,4\n4,d\",5\n5,e,6\n", want: rows("refused line 2: a quoted cell encloses…", `id=5 t="e" n=6`)},
		{name: "enclosed rows with a quoted delimiter", file: "id,t,tags,n\na,\"A,x,2\nb,12\",\"x, y\",3\nc,C,x,4\n", want: rows("refused line 2: a quoted cell encloses…", `id="c" t="C" tags="x" n=4`)},
		{name: "two enclosed rows", file: header + "a,\"A,2\nb,12\",3.5\nc,C,4\n", want: rows("refused line 2: a quoted cell encloses…", `id="c" t="C" n=4`)},
		{name: "prose with as many commas as a row", file: header + "1,\"Soft, warm\nRed, blue\",2\n", want: rows(`id=1 t="Soft, warm\nRed, blue" n=2`)},
		{name: "backslashes", file: header + `1,"a \"b\"",2`, want: rows("refused line 2: …stray quote…")},
		{name: "TSV without quoting", file: "id\tt\n1\t\"a\n2\t\\N\n", want: rows(`id=1 t="\"a"`, `id=2`)},
		{name: "guards", file: "id,'=t\n1,'=1+1\n2,'tis\n3,a;' @b\n4,'-5\n", opts: Options{Unguard: true}, want: rows(`id=1 =t="=1+1"`, `id=2 =t="'tis"`, `id=3 =t="a; @b"`, `id=4 =t="-5"`)},
		{name: "guards stay by default", file: "id,t\n1,'=1+1\n", want: rows(`id=1 t="'=1+1"`)},
	})
}

func TestDelimited_ReadsWhatEncodingCSVWrites(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching("x[a1é \t\n\",;|#]{0,8}x")
		want := rapid.SliceOfN(rapid.SliceOfN(text, 3, 3), 1, 6).Draw(t, "rows")
		var file strings.Builder
		w := csv.NewWriter(&file)
		w.Comma, w.UseCRLF = rapid.SampledFrom([]rune(delimiters)).Draw(t, "delimiter"), rapid.Bool().Draw(t, "CRLF")
		if err := w.WriteAll(append([][]string{{"id", "a", "b"}}, want...)); err != nil {
			t.Fatal(err)
		}
		r, err := Open(strings.NewReader(file.String()), "f", Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, cells := range want {
			row, err := r.Next()
			if err != nil && strings.Contains(err.Error(), "encloses lines") {
				continue // These bytes are also rows with two stray quotes, so they are refused.
			}
			if err != nil || len(row.Fields) != len(cells) {
				t.Fatalf("%q: got %q, %v; want %q", file.String(), row.Raw, err, cells)
			}
			for i, f := range row.Fields {
				if string(f.Text) != cells[i] {
					t.Fatalf("%q: got %q, want %q", file.String(), f.Text, cells[i])
				}
			}
		}
	})
}

func TestDelimited_RefusesARowThatIsCutOff(t *testing.T) {
	const whole, first = "id,price,brand\na,1.5,x\n", `id="a" price=1.5 brand="x"`
	check(t, []fileCase{
		{name: "cut off", file: whole + "b,9", want: rows(first, "refused line 3: …cut off…")},
		{name: "a final line break", file: whole + "b,9\n", want: rows(first, `id="b" price=9`)},
		{name: "other short rows", file: whole + "b,2\nc,9", want: rows(first, `id="b" price=2`, `id="c" price=9`)},
		{name: "an open quote", file: whole + `b,9,"Smith, Jo`, want: rows(first, "refused line 3: …")},
		{name: "an open quote in TSV", file: "id\tnote\na\tx\nb\t\"say \"\"hi", want: rows(`id="a" note="x"`, "refused line 3: …cut off…")},
		{name: "literal quotes in TSV", file: "id\tnote\na\t\"x\nb\t\"Al\" Y", want: rows(`id="a" note="\"x"`, `id="b" note="\"Al\" Y"`)},
		{name: "all cells", file: whole + "b,9,", want: rows(first, `id="b" price=9`)},
	})
}

func TestDelimited_GuardedNegativeNumberIsANumber(t *testing.T) {
	detect := Options{DetectGuards: true}
	check(t, []fileCase{
		{name: "stock", file: "id,stock\na,'-3\nb,5\n", opts: detect, want: rows(`id="a" stock=-3`, `id="b" stock=5`)},
		{name: "a dialling code", file: "id,prefix\na,'+49\n", opts: detect, want: rows(`id="a" prefix="+49"`)},
	})
}
