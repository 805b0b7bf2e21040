package table

import (
	"slices"
	"strings"
	"testing"
	"time"

	"encoding/json/jsontext"
)

func TestExtendedJSON_BecomesPlain(t *testing.T) {
	check(t, []fileCase{
		{
			name: "relaxed",
			file: `{"_id":{"$oid":"65aa"},"at":{"$date":"2026-02-01T00:00:00.5Z"},"price":{"$numberDecimal":"9.50"},"n":{"$numberDouble":"NaN"}}`,
			want: rows(`_id="65aa" at="2026-02-01T00:00:00.5Z" price=9.50`),
		},
		{
			name: "canonical and indented",
			file: "[{\"at\": {\n \"$date\": {\"$numberLong\": \"-1000\"}\n},\n\"v\": [{\"n\": {\"$numberInt\": \"3\"}, \"id\": { \"$numberLong\" : \"9007199254740993\" }}]}]",
			want: rows(`at="1969-12-31T23:59:59Z" v=[{"n":3,"id":9007199254740993}]`),
		},
		{
			name: "a UUID",
			file: `{"_id":{"$binary":{"base64":"c//SZESzTGmQ6OfR38A11A==","subType":"04"}}}`,
			want: rows(`_id="73ffd264-44b3-4c69-90e8-e7d1dfc035d4"`),
		},
		{
			name: "no wrappers",
			file: `{"a":{"$oid":"1","b":2},"c":["{\"$oid\":\"1\"}","$5"],"d":{"$numberInt":"x"},"e":{"$ref":"p","$id":{"$oid":"1"}},"f":{"$date":[]}}`,
			want: rows(`a={"$oid":"1","b":2} c=["{\"$oid\":\"1\"}","$5"] d={"$numberInt":"x"} e={"$ref":"p","$id":"1"} f={"$date":[]}`),
		},
		{
			name: "paths into wrappers", file: `{"_id":{"$oid":"65aa"},"e":{"at":{"$date":{"$numberLong":"1743690600250"}}}}`,
			types: map[string]Type{"_id": Skip, "e": Skip, "_id.$oid": ID}, want: rows(`_id.$oid="65aa"`),
		},
		{
			name: "a path to milliseconds", file: `{"e":{"at":{"$date":{"$numberLong":"1743690600250"}}}}`,
			types: map[string]Type{"e": Skip, "e.at.$date.$numberLong": Time}, want: rows(`e.at.$date.$numberLong="2025-04-03T14:30:00.25Z"`),
		},
	})
}

func FuzzUnwrap(f *testing.F) {
	f.Add(`[{"$date":{"$numberLong":"1"}},{"a":"\\","b":{"$oid":"x"}},{"$undefined":true},{"$a:b":1}]`)
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.Trim(text, jsonSpace)
		if !jsontext.Value(text).IsValid() {
			return
		}
		if plain, found := appendUnwrapped(nil, []byte(text)); found && !jsontext.Value(plain).IsValid() {
			t.Fatalf("%s becomes %s", text, plain)
		}
	})
}

var listCells = map[string]string{
	`{red,"dark blue"}`: `["red","dark blue"]`, `{}`: `[]`, `{1,NULL,"NULL",""}`: `["1","NULL",""]`, `{NULL}`: `[]`,
	`{"a \"b\", \\c"}`: `["a \"b\", \\c"]`, `{{a,b},{c,d}}`: `[["a","b"],["c","d"]]`, `[0:1]={a,b}`: `["a","b"]`, `{a|b}`: `["a|b"]`,
	`{'a', 'b'}`: `["a","b"]`, `('a',)`: `["a"]`, `["it's", 'b']`: `["it's","b"]`, `null`: ``, `NULL`: ``, `None`: `["None"]`,
	`[REC]|[REC] 2, the sequel`: `["[REC]","[REC] 2, the sequel"]`, `(500) Days|a`: `["(500) Days","a"]`, `{a}|b`: `["{a}","b"]`,

	// Earlier releases have imported these as texts.
	`[red, blue]`: `["[red, blue]"]`, `{"a":1}`: `["{\"a\":1}"]`, `{red,"dark`: `["{red,\"dark"]`, `[Live, 1968|Rock`: `["[Live, 1968","Rock"]`,
	`{a,,b}`: `["{a,,b}"]`, `('68, 'live')`: `["('68, 'live')"]`,

	`['a\n']`: "refused",
}

func TestList_ReadsArraysOrRefusesThem(t *testing.T) {
	for cell, want := range listCells {
		out, err := appendList(nil, []byte(cell), "|")
		got := string(out)
		if err != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s gives %s, want %s", cell, got, want)
		}
	}
}

func FuzzList(f *testing.F) {
	for cell := range listCells {
		f.Add(cell)
	}
	f.Fuzz(func(t *testing.T, cell string) {
		out, err := appendList(nil, []byte(cell), "|")
		if err == nil && len(out) > 0 && (out[0] != '[' || !jsontext.Value(out).IsValid()) {
			t.Fatalf("%q gives %s", cell, out)
		}
	})
}

func TestTimes_OfAttributesAreWhatFiltersRead(t *testing.T) {
	berlin := time.FixedZone("Berlin", 3600)
	const local = "n,at\n1,2026-03-01 08:00:00\n2,2026-03-01 08:00:00+05\n3,2026-03-02\n"
	asWritten := rows(`n=1 at="2026-03-01 08:00:00"`, `n=2 at="2026-03-01 08:00:00+05"`, `n=3 at="2026-03-02"`)
	check(t, []fileCase{
		{name: "as written", file: local, want: asWritten},
		{name: "in a zone", file: local, opts: Options{Location: berlin}, want: rows(`n=1 at="2026-03-01T08:00:00+01:00"`, asWritten[1], asWritten[2])},
		{
			name: "nested", file: `{"id":1,"o":{"at":["2026-03-01 08:00","2026-03-01 09:00"],"2026-03-01 08:00":"2026-03-01"}}`, opts: Options{Location: berlin},
			want: rows(`id=1 o={"at":["2026-03-01T08:00:00+01:00","2026-03-01T09:00:00+01:00"],"2026-03-01 08:00":"2026-03-01"}`),
		},
		{
			name: "beside another text", file: "n,at\n1,2026-03-01 08:00:00\n2,infinity\n3,3 Apr 2025 14:30\n", opts: Options{Location: berlin},
			want: rows(`n=1 at="2026-03-01T08:00:00+01:00"`, `n=2 at="infinity"`, `n=3 at="3 Apr 2025 14:30"`),
		},
		{
			name: "named as UTC", opts: Options{Location: berlin},
			file: `{"date_gmt":"2026-03-01T07:00:00","o":{"createdUtc": "2026-03-01T07:00:00","shutcase":"2026-03-01T07:00:00"}}`,
			want: rows(`date_gmt="2026-03-01T07:00:00" o={"createdUtc":"2026-03-01T07:00:00","shutcase":"2026-03-01T07:00:00+01:00"}`),
		},
		{
			name: "in a list", file: "n,at\n1,2026-03-01 08:00|soon\n", opts: Options{Location: berlin, Lists: rows("at")},
			want: rows(`n=1 at=["2026-03-01T08:00:00+01:00","soon"]`),
		},
		{name: "like those of a release", file: local, opts: Options{Location: berlin, Earlier: map[string]string{"id-column": "n"}}, want: asWritten},
		{name: "missing", file: "n,at\n1,2026-03-01 08:00:00\n2,NULL\n3,0000-00-00 00:00:00\n", want: rows(asWritten[0], "n=2", "n=3")},
		{name: "saved by a spreadsheet", file: "n,at\n1,2026-03-01 8:00\n2,2026-3-1 2:30 PM\n", want: rows(`n=1 at="2026-03-01T08:00:00"`, `n=2 at="2026-03-01T14:30:00"`)},
	})
}

func TestReader_NamesAPathToTheWrappersOfEachColumn(t *testing.T) {
	file := `{"n":1,"at":{"$date":"2026-03-01T08:00:00Z"}}` + "\n" + `{"n":2,"v":[{"size":"L","price":{"$numberDecimal":"9.5"}}],"t":{"$date":{"$numberLong":"1"}}}`
	r, err := Open(strings.NewReader(file), "f", Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := r.WrapperPaths(), rows("at.$date", "v.price.$numberDecimal", "t.$date.$numberLong"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTimes_GetTheirZoneThoughTheFirstFileHadNone(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	for _, first := range []Options{{}, {Location: zone}} {
		r, err := Open(strings.NewReader("id,at\na,\n"), "f", first)
		if err != nil {
			t.Fatal(err)
		}
		earlier := map[string]string{"id-column": "id"}
		for _, g := range r.Guesses() {
			earlier[g.Key()] = g.Value
		}

		check(t, []fileCase{{
			name: "the second file", file: "id,at\na,2026-03-01 08:00\n", opts: Options{Location: zone, Earlier: earlier},
			want: rows(`id="a" at="2026-03-01T08:00:00+01:00"`),
		}})
	}
}

func TestTimes_GetTheirZoneAfterTheLookAhead(t *testing.T) {
	checkEnds(t, []fileCase{{
		name: "the first of its column", opts: Options{Location: time.FixedZone("", 3600)},
		file: "n,at\n" + strings.Repeat("1,\n", lookAheadRows) + "2,2026-03-01 08:00:00\n",
		want: rows(`n=2 at="2026-03-01T08:00:00+01:00"`),
	}})
}

// A filter for what these cells mean would find nothing.
func TestDescribe_NotesValuesThatAreNotWhatTheySeem(t *testing.T) {
	for _, c := range []struct {
		file string
		opts Options
		want []string
	}{
		{file: "id,at\n1,\"3/14/26, 1:05 PM\"\n2,4/13/25\n", want: rows(`Column "at" is text…--date-order…`)},
		{
			file: "id,utc_time\n1,2026-03-01 08:00\n", opts: Options{Location: time.FixedZone("CET", 3600), Earlier: map[string]string{"time-zone": "UTC"}},
			want: rows(`Column "utc_time" gets the offset…--text utc_time…`, "Timestamps in earlier files were read as UTC…"),
		},
		{file: `{"id":1,"sale":{"from":"2026-03-01 08:00"}}`, opts: Options{Location: time.UTC}, want: rows(`Column "sale" gets the offset…`)},
		{file: `{"id":1,"ends":"13.04.2026 10:00"}`, opts: Options{Location: time.UTC}, want: rows(`Column "ends" has dates…which stay text…--date ends…`)},
		{file: "id,version\n1,1.2.10\n2,1.3.11\n"},
		{file: "id;ean\n1;4,00638E+12\n", want: rows(`Column "ean" has "4,00638E+12"…rounded…`)},
		{file: "id,active\n1,t\n2,f\n", want: rows(`Column "active" has only t and f…active:t…`)},
		{file: "id,stock\n1,5\n2,'-3\n", opts: Options{Unguard: true}, want: rows(`Column "stock" is text because an apostrophe…--number stock…`)},
		{file: "id,tags\n1,\"{\"\"12\\\"\" pizza\"\"}\"\n", opts: Options{Lists: rows("tags")}},
		{file: "id,tags\n1,\"[red, blue]\"\n", opts: Options{Lists: rows("tags")}, want: rows(`Column "tags" has cells such as…kept as text…`)},
	} {
		r, err := Open(strings.NewReader(c.file), "f", c.opts)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Describe().Notes; !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%q: got the notes %q, want %q", c.file, got, c.want)
		}
	}
}

func TestPrices_AreNumbersInEveryEncoding(t *testing.T) {
	for name, prices := range map[string][]string{
		"shift_jis": {`\1200`, "￥1200", "1200円", "１２００円"}, "euc-jp": {`\1200`, "￥1200"}, "euc-kr": {`\1200`, "￦1200", "1200원"},
		"gbk": {"￥1200", "1200元", "€1200"}, "gb18030": {"¥1200"}, "big5": {"NT$1200", "1200元", "＄1200"},
		"windows-1250": {"1200 zł", "1 200 Kč", "1200 Ft"}, "windows-1251": {"1200 руб.", "1200 р.", "1200 грн"}, "koi8-r": {"1200 руб"},
		"windows-1252": {"£1200", "1200 €", "¥1200"}, "windows-1253": {"1200€"}, "windows-1254": {"1200 TL"},
		"windows-1255": {"₪1200", "1200 ש״ח"}, "windows-1256": {"1200 ر.س"}, "windows-1257": {"1200 €"}, "windows-1258": {"1200₫", "1200đ"},
		"iso-8859-15": {"1200 €"}, "cp850": {"£1200"}, "macintosh": {"€1200"},
	} {
		e, err := encodingNamed(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, price := range prices {
			file := encoded(t, e, "n,price\n1,"+price+"\n")
			check(t, []fileCase{{name: name + " " + price, file: file, opts: Options{Encoding: name}, want: rows("n=1 price=1200")}})
		}
	}
}
