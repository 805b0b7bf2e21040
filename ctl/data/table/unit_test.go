package table

import (
	"maps"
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

func TestColumns_LabelsWithUnitsStayText(t *testing.T) {
	check(t, []fileCase{
		{name: "data sizes", file: "storage,ram\n128GB,8 GB\n", want: rows(`storage="128GB" ram="8 GB"`)},
		{name: "an attached letter", file: "speed,waist\n205H,32W\n", want: rows(`speed="205H" waist="32W"`)},
		{
			name: "choices", file: "size,Option1 Value,packSize,variant\n250 ml,750 ml,6 pcs,2 kg\n",
			want: rows(`size="250 ml" option1 value="750 ml" packSize="6 pcs" variant="2 kg"`),
		},
		{
			name: "measures", file: "Variant Weight,volume,power,adoption\n500g,750ml,60 W,5%\n",
			want: rows("variant weight=500 volume=750 power=60 adoption=5"),
		},
		{name: "the flag", file: "storage\n128GB\n", opts: Options{Numbers: rows("storage")}, want: rows("storage=128")},
	})
}

func TestColumns_DotInAmountsMayGroupThousands(t *testing.T) {
	const prices = "id,p\na,1.299 €\nb,15 €\n"
	stops := rows("failed f: line 2: …--decimal…")
	check(t, []fileCase{
		{name: "a currency", file: prices, want: stops},
		{name: "a measure", file: "id,w\na,1.000 g\nb,500 g\n", want: stops},
		{name: "beside ratings", file: "r,p\n4.5,Rp 15.000\n", want: stops},
		{name: "the column decides", file: "id,w\na,1.250 kg\nb,0.500 kg\n", want: rows(`id="a" w=1.25`, `id="b" w=0.5`)},
		{name: "no unit", file: "id,n\na,1.250\n", want: rows(`id="a" n=1.25`)},
		{name: "the flag", file: prices, opts: Options{Decimal: "."}, want: rows(`id="a" p=1.299`, `id="b" p=15`)},
		{name: "earlier files", file: prices, opts: Options{Earlier: map[string]string{"decimal,": ","}}, want: rows(`id="a" p=1299`, `id="b" p=15`)},
	})
}

// A German spreadsheet writes 1125 as 1.125, and an export from the collection means a little over one by it.
func TestColumns_DotAfterDecimalCommas(t *testing.T) {
	commas := Options{Earlier: map[string]string{"decimal,": ",", "decimal;": ","}}
	dots, both := Options{Earlier: map[string]string{"decimal;": "."}}, Options{Earlier: map[string]string{"decimal;": ""}}
	check(t, []fileCase{
		{name: "comma-delimited", file: "id,n\na,1.125\n", opts: commas, want: rows("failed f: line 2: …--decimal…")},
		{name: "the column decides", file: "id,n\na,1.125\nb,0.5\n", opts: commas, want: rows(`id="a" n=1.125`, `id="b" n=0.5`)},
		{name: "a comma", file: "id,n\na,\"1,125\"\n", opts: commas, want: rows(`id="a" n=1.125`)},
		{name: "another column after both marks", file: "p;n\n5,50;1.125\n", opts: both, want: rows("failed f: line 2: …--decimal…")},
		{name: "another column after dots", file: "p;n\n5,50;1.125\n", opts: dots, want: rows("failed f: line 2: …--decimal…")},
		{name: "another column after commas", file: "p;n\n5,50;1.125\n", opts: commas, want: rows("p=5.5 n=1125")},
		{name: "semicolons", file: "id;n\na;1.125\n", opts: commas, want: rows(`id="a" n=1125`)},
	})
}

func TestColumns_UnitAfterPlainNumbers(t *testing.T) {
	numbers := map[string]Type{"v": Number}
	known := func(key, unit string) Options { return Options{Earlier: map[string]string{key: unit}} }
	check(t, []fileCase{
		{name: "percentages", file: "v\n5%\n", stored: numbers, want: rows(`failed f: line 2: …"5%"…no unit…--number v…`)},
		{name: "a measure", file: "v\n0.5 kg\n", stored: numbers, want: rows(`failed f: line 2: …"0.5 kg"…no unit…--number v…`)},
		{name: "confirmed", file: "v\n0.5 kg\n", stored: numbers, opts: Options{Numbers: rows("v")}, want: rows("v=0.5")},
		{name: "the earlier unit", file: "v\n0.5 kg\n", stored: numbers, opts: known("unitv", "kg"), want: rows("v=0.5")},
		{name: "too many units to record", file: "v\n0.5 kg\n", stored: numbers, opts: known(UnitsOmitted, "true"), want: rows("v=0.5")},
		{name: "a currency", file: "v\n$5\n", stored: numbers, want: rows("v=5")},
	})
}

func TestColumns_PercentagesAndCurrencyOfEarlierFiles(t *testing.T) {
	after := func(file string, opts Options) Options {
		r, err := Open(strings.NewReader(file), "f", opts)
		if err != nil {
			t.Fatal(err)
		}

		earlier := map[string]string{}
		maps.Copy(earlier, opts.Earlier)
		for _, guess := range r.Guesses() {
			earlier[guess.Key()] = guess.Value
		}
		return Options{Earlier: earlier}
	}
	percent, dollars := after("v\n5%\n", Options{}), after("v\n$5.00\n", Options{})
	confirmed := Options{Earlier: percent.Earlier, Numbers: rows("v")}
	numbers := map[string]Type{"v": Number}

	check(t, []fileCase{
		{name: "fractions", file: "v\n0.05\n1\n", opts: percent, want: rows(`failed f: line 2: …"0.05"…"%"…--number v…`)},
		{name: "confirmed fractions", file: "v\n0.05\n", opts: confirmed, want: rows("v=0.05")},
		{name: "after confirmed fractions", file: "v\n0.2\n", opts: after("v\n0.05\n", confirmed), want: rows(`failed f: line 2: …"0.2"…"%"…`)},
		{name: "percentages after those", file: "v\n2%\n", opts: after("v\n0.05\n", confirmed), stored: numbers, want: rows("v=2")},
		{name: "fractions among percentages", file: "v\n15%\n0.05\n", opts: percent, stored: numbers, want: rows(`failed f: line 3: …"0.05"…"%"…`)},
		{name: "bare percentages", file: "v\n0.5\n20\n", opts: percent, want: rows("v=0.5", "v=20")},
		{name: "another currency", file: "v\n€4.00\n", opts: dollars, want: rows(`failed f: line 2: …"€4.00"…"$"…--number v…`)},
		{name: "the currency's code", file: "v\n4.00 USD\n", opts: dollars, want: rows("v=4")},
		{name: "bare prices", file: "v\n0.50\n", opts: dollars, want: rows("v=0.5")},
	})
}

func TestIsSameUnit(t *testing.T) {
	for want, pairs := range map[bool][]string{
		true:  {"PLN zł", "SEK kr", "kr. DKK", "Kč CZK", "$ US$", "¥ 円", "¥ ￥", "€ EUR", "ml ml"},
		false: {"USD CAD", "SEK NOK", "$ €", "$ R$", "US$ CAD", "zł CZK", "g kg"},
	} {
		for _, pair := range pairs {
			a, b, _ := strings.Cut(pair, " ")
			if isSameUnit(a, b) != want || isSameUnit(b, a) != want {
				t.Errorf("%s and %s are the same: %t", a, b, !want)
			}
		}
	}
}
