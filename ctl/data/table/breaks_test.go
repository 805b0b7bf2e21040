package table

import (
	"slices"
	"strings"
	"testing"
)

// shopExport writes line breaks as \n, and doubles its quotes. Its last column holds JSON.
const shopExport = "id,t,layout\n" +
	"1,\"Soft and long.\r\\nWool from Wales.\",\n" +
	`2,"One size\nfits all, see C:\\new","[{""html"":""<p class=\""lead\"">Hello, world</p>\nBye""}]"` + "\n"

func TestBreaks_AreDecodedInProse(t *testing.T) {
	check(t, []fileCase{
		{name: "a shop's export", file: shopExport, want: rows(
			`id=1 t="Soft and long.\nWool from Wales."`,
			`id=2 t="One size\nfits all, see C:\\new" layout="…</p>\\nBye\"}]"`,
		)},
		{name: "markup", file: "id,t\n" + `1,[row]<p>a</p>\n<p>b</p>`, want: rows(`id=1 t="[row]<p>a</p>\n<p>b</p>"`)},
		{name: "the flag", file: "id,t\n" + `1,a b\nC`, opts: Options{Escape: "none"}, want: rows(`id=1 t="a b\\nC"`)},
		{name: "an id", file: "id,t\n" + `1,a b\nC`, types: map[string]Type{"t": ID}, want: rows(`id=1 t="a b\\nC"`)},
		{name: "paths", file: "id,t\n" + `1,C:\My Files\nVidia` + "\n" + `2,img\nA1.jpg`, want: rows(`id=1 t="C:\\My Files\\nVidia"`, `id=2 t="img\\nA1.jpg"`)},
		{name: "source code", file: "id,t\n" + `1,puts("a b\nC\n");`, want: rows(`id=1 t="puts(\"a b\\nC\\n\");"`)},
		{name: "real line breaks", file: "id,t\n1,\"a\nb\"\n" + `2,Type \n for a break`, want: rows(`id=1 t="a\nb"`, `id=2 t="Type \\n for a break"`)},
		{name: "backslash escapes", file: shopExport, opts: Options{Escape: "backslash"}, want: rows("failed f: line …doubles its quotes…remove the flag…")},
	})
	checkEnds(t, []fileCase{{
		name: "after the look-ahead", file: "id,t\n" + strings.Repeat("1,a\n", lookAheadRows) + `2,a b.\nC`,
		want: rows(`id=2 t="a b.\nC"`),
	}})
}

func TestBreaks_NoteDoesNotSuggestBackslashEscapes(t *testing.T) {
	r, err := Open(strings.NewReader(shopExport), "f", Options{Text: rows("layout")})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Describe().Notes; !slices.EqualFunc(got, rows(`Column "t" has \n for line breaks…--escape none…`), matches) {
		t.Errorf("got the notes %q", got)
	}
}

func TestBreaks_ColumnsFollowTheRestOfTheFile(t *testing.T) {
	const file = "short,long,path\n" + `Warm\nsoft,<p>a</p>\n<p>b</p>,C:\new`
	check(t, []fileCase{{name: "a shop's export", file: file, want: rows(`short="Warm\nsoft" long="<p>a</p>\n<p>b</p>" path="C:\\new"`)}})
}
