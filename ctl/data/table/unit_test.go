package table

import (
	"slices"
	"strings"
	"testing"
)

func TestColumns_OneUnitMakesNumbers(t *testing.T) {
	check(t, []fileCase{
		{name: "percentages", file: "d\n5%\n100 %\n-2.5%\n0\nN/A\n", want: rows("d=5", "d=100", "d=-2.5", "d=0", "")},
		{name: "spellings of a unit", file: "v;w\n750 ml;1 lb\n0,5mL;2 lbs\n", want: rows("v=750 w=1", "v=0.5 w=2")},
		{name: "a digit in the unit", file: "a\n85 m2\n120 m²\n", want: rows("a=85", "a=120")},
		{name: "grouped digits", file: "d\n116 408 km\n120 311 km\n", want: rows("d=116408", "d=120311")},
		{name: "two units", file: "v\n750 ml\n1 l\n", want: rows(`v="750 ml"`, `v="1 l"`)},
		{name: "bits and bytes", file: "v\n8 MB\n8 Mb\n", want: rows(`v="8 MB"`, `v="8 Mb"`)},
		{name: "a share among percentages", file: "d\n0.25\n5%\n", want: rows(`d="0.25"`, `d="5%"`)},
		{name: "no units", file: "a,b,c,d,e\n4K,5G,1080p,90s,2XL\n", want: rows(`a="4K" b="5G" c="1080p" d="90s" e="2XL"`)},
		{name: "names", file: "title,model\n8 mm,60W\n", want: rows(`title="8 mm" model="60W"`)},
		{name: "the flag", file: "v\n750 ml\n1 l\n", opts: Options{Numbers: rows("v")}, want: rows("v=750", `refused line 3: …different unit…"ml"`)},
		{name: "JSON", file: `{"a":"5%","b":"5%"}`, opts: Options{Numbers: rows("b"), Format: "ndjson"}, want: rows(`a="5%" b=5`)},
	})
	checkEnds(t, []fileCase{
		{
			name: "another unit after the look-ahead", file: "v\n" + strings.Repeat("750 ml\n", lookAheadRows) + "1 l\n",
			want: rows("v=750", "refused line 10002: …different unit…--text v…"),
		},
		{
			name: "the first value after the look-ahead", file: "id,v\n" + strings.Repeat("a,\n", lookAheadRows) + "b,750 ml\nc,1 l\n",
			want: rows(`id="b" v=750`, "refused line 10003: …different unit…"),
		},
	})
}

func TestColumns_UnitOfEarlierFiles(t *testing.T) {
	r, err := Open(strings.NewReader("v\n750 ml\n"), "f", Options{})
	if err != nil {
		t.Fatal(err)
	}
	guess := Guess{Flag: UnitGuess, Scope: "v", Value: "ml", Given: true}
	if got := r.Guesses(); !slices.Contains(got, guess) {
		t.Fatalf("Guesses() = %v, want %v among them", got, guess)
	}

	earlier := map[string]string{guess.Key(): guess.Value}
	check(t, []fileCase{
		{name: "the same", file: "v\n330 ML\n", opts: Options{Earlier: earlier}, want: rows("v=330")},
		{name: "another", file: "v\n1 l\n", opts: Options{Earlier: earlier}, want: rows(`failed f: line 2: …"1 l"…"ml"…--number v…`)},
		{name: "confirmed", file: "v\n1 l\n", opts: Options{Earlier: earlier, Numbers: rows("v")}, want: rows("v=1")},
	})
}

func TestColumns_Prices(t *testing.T) {
	check(t, []fileCase{
		{name: "accounting", file: "p\n $ 4.50 \n $ -   \n $ (12)\n($2.25)\n-\n", want: rows("p=4.5", "p=0", "p=-12", "p=-2.25", "")},
		{name: "accounting in euros", file: "id;p\na;4,50 €\nb; -   € \nc;(1,50 €)\n", want: rows(`id="a" p=4.5`, `id="b" p=0`, `id="c" p=-1.5`)},
		{name: "a dash for the cents", file: "a;b;c\n€ 2,-;Fr. 2.–;2,--\n€ 1.299,-;Fr. 1'299.50;3,50-\n", want: rows("a=2 b=2 c=2", "a=1299 b=1299.5 c=-3.5")},
		{name: "lakhs and crores", file: "p\tq\n₹1,24,999.00\t12,34,56,789\n₹1,299\tRs. 499/-\n", want: rows("p=124999 q=123456789", "p=1299 q=499")},
		{name: "lists", file: "a\tb\tc\n1,24,99\t123,24,999\t1,24,999,1\n", want: rows(`a="1,24,99" b="123,24,999" c="1,24,999,1"`)},
		{name: "price levels", file: "p\n$\n$$\n", want: rows(`p="$"`, `p="$$"`)},
	})
}
