package table

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// drain returns a line for each row, for each refusal, and for a final error.
func drain(r *Reader) (lines []string) {
	for {
		row, err := r.Next()
		if refusal, ok := errors.AsType[*RowError](err); ok {
			lines = append(lines, "refused "+refusal.Error())
			continue
		} else if errors.Is(err, io.EOF) {
			return lines
		} else if err != nil {
			return append(lines, "failed "+err.Error())
		}
		var fields []string
		for _, f := range row.Fields {
			fields = append(fields, f.Name+"="+string(f.JSON))
		}
		lines = append(lines, strings.Join(fields, " "))
	}
}

// fileCase is a file with the lines that drain returns for it. In an expected line, … stands for any text.
type fileCase struct {
	name, file string
	opts       Options
	types      map[string]Type
	stored     map[string]Type // The types of the collection's attributes.
	want       []string
}

func rows(lines ...string) []string { return lines }

func matches(got, want string) bool {
	parts := strings.Split(want, "…")
	got, ok := strings.CutPrefix(got, parts[0])
	for _, part := range parts[1:] {
		var found bool
		_, got, found = strings.Cut(got, part)
		ok = ok && found
	}
	return ok && (got == "" || strings.HasSuffix(want, "…"))
}

func (c fileCase) read(t *testing.T) []string {
	t.Helper()
	r, err := Open(strings.NewReader(c.file), "f", c.opts)
	if err != nil {
		return rows("failed " + err.Error())
	}
	for name, to := range c.types {
		if err := r.SetType(name, to); err != nil {
			t.Fatal(err)
		}
	}
	for name, stored := range c.stored {
		r.KeepType(name, stored)
	}
	return drain(r)
}

func check(t *testing.T, cases []fileCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got := c.read(t); !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("got\n\t%.2000s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(c.want, "\n\t"))
			}
		})
	}
}

// checkEnds compares only the last lines of long files.
func checkEnds(t *testing.T, cases []fileCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			got := c.read(t)
			got = got[max(0, len(got)-len(c.want)):]
			if !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("got\n\t%.2000s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(c.want, "\n\t"))
			}
		})
	}
}

func encoded(t testing.TB, e encoding.Encoding, s string) string {
	t.Helper()
	out, err := e.NewEncoder().String(s)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func packed(t testing.TB, s string) string {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := io.WriteString(z, s); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// savedForms returns one table in the forms in which people save it.
func savedForms(t testing.TB) map[string]string {
	const (
		header     = "id,title,price,code,new\n"
		first      = "1,\"Café, noir\",1200.5,007,true\n"
		second     = "2,1941,3,010,false\n"
		clean      = header + first + second
		semicolons = "id;title;price;code;new\n1;Café, noir;1200,5;007;true\n2;1941;3;010;false\n"
		a          = `{"id":1,"title":"Café, noir","price":1200.5,"code":"007","new":true}`
		b          = `{"id":2,"title":"1941","price":3,"code":"010","new":false,"note":null}`
	)
	pretty := strings.NewReplacer("{", "{\n  ", `,"`, ",\n  \"", `":`, `": `, "}", "\n}").Replace
	return map[string]string{
		"clean":               clean,
		"no last line ending": strings.TrimSpace(clean),
		"byte order mark":     byteOrderMark + clean,
		"CRLF":                strings.ReplaceAll(clean, "\n", "\r\n"),
		"CR":                  strings.ReplaceAll(clean, "\n", "\r"),
		"UTF-16LE":            encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), clean),
		"UTF-16BE":            encoded(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM), clean),
		"UTF-32":              encoded(t, utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), clean),
		"gzip":                packed(t, header+first) + packed(t, second),
		"semicolons":          semicolons,
		"sep line":            "sep=;\r\n" + semicolons,
		"thousands points":    strings.Replace(semicolons, "1200,5", "1.200,50", 1),
		"thousands spaces":    strings.Replace(semicolons, "1200,5", "1\u202f200,5", 1),
		"thousands commas":    strings.Replace(clean, "1200.5", `"1,200.50"`, 1),
		"tabs":                strings.ReplaceAll(semicolons, ";", "\t"),
		"bars":                strings.ReplaceAll(semicolons, ";", " | "),
		"title":               "Catalogue, spring\n\n" + clean,
		"titles with commas":  "Catalogue, spring\nBerlin, 2025\nPrices, net\n" + semicolons,
		"padded metadata":     "Catalogue,,,,\nExported:,2025-04-03,,,\nReport ID,17,,,\n,,,,\n" + clean,
		"comments":            "# Exported today, by hand\n" + header + first + "# A remark\n" + second,
		"empty rows":          "\n\n" + header + "\n" + first + ",,,,\n  \n" + second + "\n,,,\n",
		"empty columns":       ",id,title,,price,code,new,\n,1,\"Café, noir\",,1200.5,007,true,\n,2,1941,,3,010,false,\n",
		"trailing delimiters": header + strings.ReplaceAll(first+second, "\n", ",\n"),
		"ruler":               header + "---,---,---,---,---\n" + first + second,
		"padding":             " id , title,price ,code,new\n 1 , \"Café, noir\" , 1200.5, 007 ,true \n2,\t1941,3\u00a0,010,false\n",
		"all quoted":          `"id","title","price","code","new"` + "\n" + `"1","Café, noir","1200.5","007","true"` + "\n" + second,
		"capitals":            "ID,Title,PRICE,Code,New\n1,\"Café, noir\",1.2005E+03,007,TRUE\n2,1941,3.0,010,False\n",
		"concatenated":        byteOrderMark + header + first + byteOrderMark + header + second,
		"NDJSON":              a + "\n" + b,
		"NDJSON from Windows": byteOrderMark + a + "\r\n\r\n" + b + "\r\n\r\n",
		"array":               "[" + a + "," + b + "]",
		"indented array":      "[\n" + pretty(a) + ",\n" + pretty(b) + ",\n]\n",
		"appended arrays":     "[" + a + "]\n[" + b + "]\n",
		"output of jq":        pretty(a) + "\n" + pretty(b) + "\n",
		"wrapped":             `{"tags":["x"],"data":{"items":[` + a + "," + b + `],"next":"]"},"count":2}`,
	}
}

func TestReader_SavedFormsGiveTheSameValues(t *testing.T) {
	var cases []fileCase
	for name, file := range savedForms(t) {
		cases = append(cases, fileCase{name: name, file: file, want: rows(
			`id=1 title="Café, noir" price=1200.5 code="007" new=true`, `id=2 title="1941" price=3 code="010" new=false`)})
	}
	check(t, cases)
}

func TestOpen_NamesWhatItCannotRead(t *testing.T) {
	whole := packed(t, "id,title\n1,a\n")
	check(t, []fileCase{
		{name: "empty", file: " \n\n", want: rows("failed f: the file is empty")},
		{name: "xlsx", file: "PK\x03\x04\x14\x00[Content_Types].xml", want: rows("failed f: …(.xlsx); save the sheet as CSV UTF-8")},
		{name: "zip", file: "PK\x03\x04\x14\x00items.csv", want: rows("failed f: the file is a zip archive…")},
		{name: "Parquet in gzip", file: packed(t, "PAR1\x15\x04"), want: rows("failed f: the file is a Parquet file…")},
		{name: "a column named PAR1", file: "PAR1,id\na,1\n", want: rows(`par1="a" id=1`)},
		{name: "binary", file: "\x00\x00\x00\x00\x02\x03abc", want: rows("failed f: line 1: the file is not text…")},
		{name: "cut gzip", file: whole[:len(whole)-6], want: rows("failed f: the file is cut off…")},
		{name: "unknown column", file: "id\n1\n", opts: Options{Lists: rows("tags")}, want: rows(`failed f: --list: there is no column "tags" among ["id"]`)},
		{name: "two types", file: "id\n1\n", opts: Options{Text: rows("id"), Numbers: rows("ID")}, want: rows(`failed f: --number: another flag…`)},
		{name: "bad option", opts: Options{DateOrder: "dym"}, want: rows(`failed --date-order "dym" is unknown…`)},
		{name: "bad delimiter", opts: Options{Delimiter: "::"}, want: rows(`failed --delimiter "::" must be…`)},
	})
}

func TestReader_RefusesRowsOverTheLimit(t *testing.T) {
	huge, most := strings.Repeat("x", windowSize+MaxRow), strings.Repeat("x", MaxRow-2)
	checkEnds(t, []fileCase{
		{name: "at the limit", file: "id,t\r\n1," + most + "\r\n2,b", want: rows(`id=1 t="x…`, `id=2 t="b"`)},
		{name: "one byte more", file: "id,t\n10," + most + "\n2,b", want: rows("refused line 2: …1 MiB", `id=2 t="b"`)},
		{name: "CSV", file: "id,t\n1,a\n1,\"" + huge + "\"\n2,b", want: rows("refused line 3: …1 MiB", `id=2 t="b"`)},
		{name: "NDJSON", file: "{}\n{\"t\":\"" + huge + "\"}\n{\"id\":2}", want: rows("refused line 2: …1 MiB", `id=2`)},
		{name: "array", file: `[{"t":"` + huge + `"},{"id":2}]`, want: rows("refused line 1: …1 MiB", `id=2`)},
	})
}

func TestReader_ReportsAFailedRead(t *testing.T) {
	broken := errors.New("disk failure")
	file := "id,t\n" + strings.Repeat("1,"+strings.Repeat("a", 1000)+"\n", windowSize/1000+1) + "2,cut"
	r, err := Open(io.MultiReader(strings.NewReader(file), iotest.ErrReader(broken)), "f", Options{})
	for err == nil {
		var row Row
		row, err = r.Next()
		if bytes.HasSuffix(row.Raw, []byte("cut")) {
			t.Error("the incomplete last row was returned")
		}
	}
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
}

func TestReader_KeepsLinesAndRawText(t *testing.T) {
	r, err := Open(iotest.OneByteReader(strings.NewReader("Title\r\n\r\nid;T\r\n1;\"\xe9\r\nb\"\r\n\r\n2; c\r\n")), "f", Options{Encoding: "windows-1252"})
	if err != nil {
		t.Fatal(err)
	}
	var kept []Row
	for row, err := r.Next(); err == nil; row, err = r.Next() {
		kept = append(kept, row.Clone())
	}
	var got string
	for _, row := range kept {
		got += fmt.Sprintf("%d %q %q; ", row.Line, row.Raw, row.Field("t").Text)
	}
	if want := `4 "1;\"é\r\nb\"" "é\nb"; 7 "2; c" "c"; `; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	d := r.Describe()
	got = fmt.Sprintf("%s %s %s %d %v %d", d.Format, d.Encoding, d.Delimiter, d.HeaderLine, d.Columns, len(d.Notes))
	if want := "csv windows-1252 ; 3 [{id number} {t text}] 2"; got != want {
		t.Errorf("got %s, want %s; notes: %q", got, want, d.Notes)
	}
}

func TestReader_IgnoresCtrlZAtTheEnd(t *testing.T) {
	var cases []fileCase
	for _, file := range []string{"id,t\r\n1,a", `{"id":1,"t":"a"}` + "\r\n", `[{"id":1,"t":"a"}]`} {
		for _, end := range []string{"\x1a", "\r\n\x1a", "\r\n\x1a\x1a\x1a", "\r\n\x1a\r\n"} {
			cases = append(cases, fileCase{name: fmt.Sprintf("%q", file+end), file: file + end, want: rows(`id=1 t="a"`)})
		}
	}
	utf16 := encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "id,t\r\n1,a\r\n\x1a")
	check(t, append(cases,
		fileCase{name: "utf-16", file: utf16, want: rows(`id=1 t="a"`)},
		fileCase{name: "within", file: "id,t\n1,a\x1a\n", want: rows(`id=1 t="a\u001a"`)},
	))
}
