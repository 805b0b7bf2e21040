package table

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

func TestColumns_Types(t *testing.T) {
	check(t, []fileCase{
		{name: "numbers", file: "n\n.5\n+3\n-1.50\n\u22122\n1e3\n1.5e-9\n", want: rows("n=0.5", "n=3", "n=-1.5", "n=-2", "n=1000", "n=1.5e-09")},
		{name: "accounting", file: "n\n(2.25)\n1.50-\n１９．５\n", want: rows("n=-2.25", "n=-1.5", "n=19.5")},
		{name: "a year in brackets", file: "n\n(1995)\n", want: rows(`n="(1995)"`)},
		{name: "currency", file: "a;b\n$1,5;1,5 €\n$2;-£3\n", opts: Options{Numbers: rows("b")}, want: rows(`a=1.5 b=1.5`, `a=2 b=-3`)},
		{name: "currency code", file: "a\tb\n1,200.50 USD\tEUR 3\n2 USD\t4\n", want: rows(`a=1200.5 b=3`, `a=2 b=4`)},
		{name: "local currencies", file: "a\tb\tc\td\te\n1 299 kr.\tR$ 12,50\t12,50 zł\tUS$5.25\t15.75USD\n", want: rows(`a=1299 b=12.5 c=12.5 d=5.25 e=15.75`)},
		{name: "two currencies", file: "a\n1 USD\n2 EUR\n", want: rows(`a="1 USD"`, `a="2 EUR"`)},
		{name: "no currencies", file: "a,b,c\n12 AWG,PEN12,5 Cup\n", want: rows(`a="12 AWG" b="PEN12" c="5 Cup"`)},
		{name: "leading zero", file: "n\n12\n007\n", want: rows(`n="12"`, `n="007"`)},
		{name: "telephone", file: "n\n+4930123456\n", want: rows(`n="+4930123456"`)},
		{name: "19 digits", file: "n\n1234567890123456789\n", want: rows(`n="1234567890123456789"`)},
		{name: "19 digits as a number", file: "n\n1234567890123456789\n007\n", opts: Options{Numbers: rows("N")}, want: rows(`n=1234567890123456789`, "n=7")},
		{name: "overflow", file: "n\n12E999\n", want: rows(`n="12E999"`)},
		{name: "placeholders", file: "n,t\n1,NA\nN/A,DE\n", want: rows(`n=1 t="NA"`, `t="DE"`)},
		{name: "versions", file: "v\n1.2.10\n", want: rows(`v="1.2.10"`)},
		{name: "lists", file: "id,l\n1,a| b|\n2,|\n3,\"[\"\"c\"\", 1]\"\n4,\"['d', \"\"e's\"\"]\"\n5,7\n", opts: Options{Lists: rows("l")},
			want: rows(`id=1 l=["a","b"]`, `id=2`, `id=3 l=["c",1]`, `id=4 l=["d","e's"]`, `id=5 l=["7"]`)},
		{name: "vectors", file: "id;v\n1;[0.5, -1e-2]\n2;{1,2}\n3;[1. 2.]\n4;0,5|1,5\n5;1,,2\n", types: map[string]Type{"v": Vector},
			want: rows(`id=1 v=[0.5,-0.01]`, `id=2 v=[1,2]`, `id=3 v=[1,2]`, `id=4 v=[0.5,1.5]`, "refused line 6: …not a list of numbers")},
	})
}

func TestColumns_DecimalMarks(t *testing.T) {
	check(t, []fileCase{
		{name: "ambiguous point", file: "id;n\na;7\nb;1.234\n", want: rows(`failed f: line 3: column "n": "1.234" …--decimal…--text n…`)},
		{name: "ambiguous comma", file: "id,n\na,\"1,234\"\n", want: rows(`failed f: line 2: column "n": "1,234" …--decimal…`)},
		{name: "chosen", file: "id;n\na;1.234\n", opts: Options{Decimal: ","}, want: rows(`id="a" n=1234`)},
		{name: "irrelevant in an id", file: "id;n\n1.234;1\n", types: map[string]Type{"id": Text}, want: rows(`id="1.234" n=1`)},
		{name: "point between commas", file: "id,n\na,1.234\n", want: rows(`id="a" n=1.234`)},
		{name: "shown by a later row", file: "id;n\na;1.234\nb;0,5\n", want: rows(`id="a" n=1234`, `id="b" n=0.5`)},
		{name: "shown by another column", file: "m;n\n2.5;1,234\n", want: rows(`m=2.5 n=1234`)},
		{name: "columns differ", file: "m;n\n2.5;2,5\n", want: rows(`m=2.5 n=2.5`)},
		{name: "a list beside points", file: "m,n\n2.5,\"1,2\"\n", want: rows(`m=2.5 n="1,2"`)},
	})
}

func TestColumns_Dates(t *testing.T) {
	at := map[string]Type{"at": Time}
	check(t, []fileCase{
		{name: "ISO stays", file: "at\n2025-04-03 10:00\n", want: rows(`at="2025-04-03 10:00"`)},
		{name: "respelled", file: "at\n03/04/2025\n13/04/2025 9:30\n", want: rows(`at="2025-04-03"`, `at="2025-04-13T09:30:00"`)},
		{name: "ambiguous attribute", file: "at\n03/04/2025\n", want: rows(`failed f: line 2: column "at": "03/04/2025" …--date-order…--text at…`)},
		{name: "ambiguous time", file: "at\n01/01/2025\n03/04/2025\n", types: at, want: rows(`failed f: line 3: column "at": "03/04/2025" …--date-order…`)},
		{name: "shown by a later row", file: "at\n03/04/2025\n03/14/2025\n", types: at, want: rows(`at="2025-03-04T00:00:00Z"`, `at="2025-03-14T00:00:00Z"`)},
		{name: "shown by another column", file: "at,b\n03/04/2025,14/03/2025\n", want: rows(`at="2025-04-03" b="2025-03-14"`)},
		{name: "both orders", file: "at\n13/04/2025\n04/13/2025\n", types: at, want: rows(`failed f: line 2: …"04/13/2025" on line 3…--date-order…`)},
		{name: "day numbers", file: "at\n45750\n", types: at, want: rows(`failed f: line 2: …--time-unit…`)},
		{name: "one bad time", file: "at\nsoon\n1700000000\n", types: at, want: rows(`refused line 2: …is not a time…`, `at="2023-11-14T22:13:20Z"`)},
	})
}

func TestColumns_AfterTheLookAhead(t *testing.T) {
	testenv.Slow(t)
	head := "n;b;d;e\n" + strings.Repeat("1;true;13/04/2025;\n", lookAheadRows)
	checkEnds(t, []fileCase{
		{name: "text among numbers", file: head + "x\n2\n", want: rows(`refused line 10002: column "n": "x" is not a number; if the value is right, --text n keeps the column as text`, "n=2")},
		{name: "leading zero", file: head + "007\n", want: rows(`refused line 10002: …--text n…`)},
		{name: "19 digits", file: head + "1234567890123456789\n", want: rows(`refused line 10002: …--text n…`)},
		{name: "decimal mark", file: head + "1.234\n2,5;\n1.234\n2.5\n", want: rows("refused …--decimal…", "n=2.5", "n=1234", "refused …--decimal…")},
		{name: "boolean", file: head + "1;maybe\n", want: rows(`refused …neither true nor false…`)},
		{name: "order of dates", file: head + "1;;04/13/2025\n", want: rows(`refused …--date-order…`)},
		{name: "first value", file: head + "1;;;a\n1;;;1941\n", want: rows(`n=1 e="a"`, `n=1 e="1941"`)},
	})
}

func TestDescribe_NotesDoubtfulColumns(t *testing.T) {
	r, err := Open(strings.NewReader("id,price,stock,at\n1.0,1,N/A,2025-04-03\n2.0,ask,2,\n3.0,3,3,\n"), "f", Options{Text: rows("id")})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.SetType("at", Time); err != nil {
		t.Fatal(err)
	}
	want := rows(`Column "id" keeps "1.0"…`, `Column "price" is text because "ask" on line 3…--number price…`, "Placeholders…--text stock…", "Times without an offset…--time-zone…")
	if got := r.Describe().Notes; !slices.EqualFunc(got, want, matches) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDescribe_NotesNumbersThatStayText(t *testing.T) {
	for _, file := range rows("id,price\na,$19.50\nb,€3\n", `{"id":"a","price":"19.50"}`, `{"id":"a","price":"USD 19.50"}`) {
		r, err := Open(strings.NewReader(file), "f", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Describe().Notes; !slices.EqualFunc(got, rows(`Column "price" …19.50"…--number price…`), matches) {
			t.Errorf("%q: got the notes %q", file, got)
		}
	}
}
