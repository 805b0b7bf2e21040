package text

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tidaldb/tidal/testenv"
)

// wordsOf returns the words of a text with spaces between them.
func wordsOf(s string) string {
	var all []string
	for start, end := range Places(s) {
		all = append(all, s[start:end])
	}
	return strings.Join(all, " ")
}

// Members must agree on the terms of an item, so a released version never changes the results in this file.
func TestProse_HidesCompleteMarkup(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		`<p class="a>b">Warm</p><P>dry<br/>light`:                         "Warm dry light",
		"<style>p{color:red}</STYLE>x<script>a<b</script>y":               "x y",
		"Soft <script> var a = 1 </script>":                               "Soft script var a 1 script",
		"<div>\n<script>\n  track(`a`)\n</script>Tee</div>":               "Tee",
		"a <!-- note <b> --> b <o:p></o:p><!-->c":                         "a b c",
		`<!DOCTYPE html><?xml version="1.0"?><![CDATA[inner]]>`:           "inner",
		`<details open><font size="2" face=Times New Roman>Tee`:           "Tee",
		`<details open><summary>More</summary></details>`:                 "More",
		`<p style=""color: red; top: 0"">a</p><img alt=\"b c d e f\">`:    "a",
		`<img alt="it's src=x>after`:                                      "after",
		`<div><ul><li><strong>Warm <a href="https://example.com/x`:        "Warm",
		"wool</span></div> socks":                                         "wool socks",
		`<Card title="Hidden">Shown</Card>`:                               "Shown",
		"&bull; caf&eacute; &amp;bull;":                                   "café",
		"&lt;p&gt;Soft&amp;nbsp;&lt;/p&gt;":                               "Soft",
		"Soft&lt;br&gt;warm":                                              "Soft warm",
		"<p>Men`s <b>shirt</b> and women`s</p>":                           "Men s shirt and women s",
		"<div>Text\n\n    <p class=\"lead\">Indented</p>\n</div>":         "Text Indented",
		"\n    <p>One</p>\n\n    <p>Two</p>\n":                            "One Two",
		"~~~~~~<br>\n<b>Sale</b>":                                         "Sale",
		"See https://example.com/care, www.example.com.Durable":           "See Durable",
		"[the guide](../guide.md) ![cat](cat.png) [top](#usage)":          "the guide cat top",
		"[![Build](https://a.example/b.svg)](https://a.example/c) passes": "Build passes",
		"[image]: <data:image/png;base64,iVBORw0KGgo>":                    "image",
		"img/1.jpg, img/2.jpg":                                            "",
		"/products/red-shoe":                                              "",
	} {
		if got := wordsOf(Reading{}.Prose(stored).WithoutLinks()); got != want {
			t.Errorf("%q has the words %q, want %q", stored, got, want)
		}
	}
}

func TestProse_KeepsEveryWordOfWhatIsNoMarkup(t *testing.T) {
	t.Parallel()
	for _, stored := range []string{
		"Paste the `<script>` tag before `</body>`. If nothing appears, check your firewall",
		"Paste the <script> tag before </body>. If nothing appears, check your firewall",
		"Open with <script>, write (your) code, and close with </script> again",
		"<script> tags run at once, until </script> comes",
		"Add a <style> block, which never ends",
		"An open <!-- comment hides nothing",
		"An open <!-- comment, and\n```\n<!-- another -->\n```\n",
		"An open <!-- comment, and the arrow `a --> b`",
		"if a < b and c > d, or a<b and c>d, or x<y z=3>2, or <3",
		"List<String>, Vec<u8>, Promise<Table>, Map<K, V> and vector<time>",
		"Write to <user@example.org> with <your-token> and <a few words here>",
		"cp <source> <dest>, The <table> Element, <?php echo $name ?>",
		`Markdown has \<b>escapes\</b> and \&copy;`,
		"``a ` <b>tick</b>`` and `&nbsp;` and `https://example.com/api`",
		"```html\n<div id=\"widget\"><script>run()</script></div>\n\n<!-- note -->\n```",
		"1. Step\n   ~~~\n   <p class=\"x\">https://example.com</p>\n   ~~~",
		"````md\n```\n<b>inner</b>\n```\n<i>still</i>\n````",
		"An open fence\n```\n<p class=\"x\">runs to the end",
		"Try this:\n\n    <form action=\"send\">\n\n    </form>\n\nIt fails",
		"    <form action=\"send\"></form>\n\nWhy does it fail?",
		"# Example\n\t<b>bold</b>",
		"[code]<script>alert(1)</script>[/code] [CODE=html]<b>x</b> https://example.com[/CODE]",
		"[code]https://example.com/api[/code]",
		"Use <!-- to open a comment.\n\nA paragraph.\n\nStep one --> step two",
		"Call handlers[i](event), and open src/index.html or img/logo.png",
	} {
		if got, want := wordsOf(Reading{}.Prose(stored).WithoutLinks()), wordsOf(stored); got != want {
			t.Errorf("%q has the words %q, want %q", stored, got, want)
		}
	}
}

func TestProse_HidesOnlyTheTagOfWhatIsNeverClosed(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		"<p>One</p><!-- two":                                   "One two",
		`<script src="a.js">one`:                               "one",
		"<script>one\n\n```\n<script>two()</script>\n```":      "script one script two script",
		`<a href="x and the prose goes on`:                     "x and the prose goes on",
		`<a href="x" and the prose goes on > here`:             "a href x and the prose goes on here",
		`<a href="x>one "two" > three`:                         "a href x one two three",
		"<p>Use &lt;script&gt;run()&lt;/script&gt; here</p>":   "Use script run script here",
		"Use &lt;script&gt;run()&lt;/script&gt; here":          "Use script run script here",
		`&lt;div class="wrapper"&gt; is not centred`:           "div class wrapper is not centred",
		"[code]<b>open</b>":                                    "code open",
		"<pre><code>&amp;copy; http://localhost/</code></pre>": "copy http localhost",
	} {
		if got := wordsOf(Reading{}.Prose(stored).WithoutLinks()); got != want {
			t.Errorf("%q has the words %q, want %q", stored, got, want)
		}
	}
}

func TestProse_OfATitleKeepsTheTagsThatItIsAbout(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		"<b>Bold</b> <span class=x> Tee </span>": "Bold Tee",
		"<h1>Tee</h1>":                           "Tee",
		"<b>Sale":                                "Sale",
		"<br>":                                   "br",
		"The <script> and </script> tags":        "The script and script tags",
		"<b> vs <strong> and </strong>":          "b vs strong and strong",
		"Why <!-- comments --> matter":           "Why comments matter",
		`Why is <div class="row"> so wide`:       "Why is div class row so wide",
		"Using `<b>bold</b>`":                    "Using b bold b",
	} {
		if got := wordsOf(Reading{Title: true}.Prose(stored).Text); got != want {
			t.Errorf("%q has the words %q, want %q", stored, got, want)
		}
	}
}

// prosePieces are the parts of texts at which version 4 takes a decision.
var prosePieces = slices.Concat(markupPieces, linkPieces, []string{
	"`", "``", "\n```\n", "\n~~~", "\n", "\n\n", "\n    ", "\n# ", "\\", "<code>", "</code>", "<div>", "</div>", "<X>", "<br>", " y=", "<![CDATA[",
	"<!DOCTYPE ", "Null", "Pointer", "XML", "415", "2671", "-", "+", "X", "[code]", "[/code]", " / ", "+14155552671",
})

// The digest is that of the release that has introduced version 4. Members compute different indexes if it changes.
func TestVersion4_ReadsDrawnTextsAsItsRelease(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 4))
	digest, a := sha256.New(), NewAnalyzerOf(DefaultLanguage, Version4)
	var d Document
	for range 20_000 {
		s := drawText(random, prosePieces) + drawText(random, prosePieces)
		body, title := Reading{Traces: true}.Prose(s), Reading{Title: true, Traces: true}.Prose(s)
		d.AddText(a, body.WithoutLinks(), 1)
		digest.Write(fmt.Append(d.Encode(), body.Text, body.Origins, title.Text, title.Origins))
	}

	const want = "f01969b07050b550"
	if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
		t.Errorf("the digest is %q, want %q", got, want)
	}
}

func FuzzProse(f *testing.F) {
	for _, seed := range []string{
		`<p a="b">x&amp;<b>é</b>y</p>`, "&lt;b&gt;x&lt;/b&gt;&amp;eacute;", "<style>a</style><!-- b -->", "[a](www.b) 猫http://c猫",
		"`a&eacute;` <code>b</code>\n```\nc\n```\n\n    d", `<a b=""c"" d=\"e\" f='`, "+1 (415) 555-2671 getXMLHttp 0-8044-2957-X",
	} {
		f.Add(seed, false)
	}
	f.Fuzz(func(t *testing.T, stored string, isTitle bool) {
		if !utf8.ValidString(stored) {
			t.Skip("attributes are valid UTF-8")
		}
		seen := Reading{Title: isTitle, Traces: true}.Prose(stored)
		searched := seen.WithoutLinks()
		untraced := Reading{Title: isTitle}.Prose(stored)
		if seen.Text != untraced.Text || !utf8.ValidString(searched) || len(searched) != len(seen.Text) {
			t.Fatalf("%q is seen as %q and as %q, and searched as %q", stored, seen.Text, untraced.Text, searched)
		}
		if !strings.ContainsAny(stored, "<&") && seen.Text != stored {
			t.Fatalf("%q has no markup, and is seen as %q", stored, seen.Text)
		}

		for start, end := range Places(searched) {
			ranges := seen.Origins.Of(start, end)
			if len(ranges) == 0 || ranges[len(ranges)-1][1] > len(stored) {
				t.Fatalf("the word %q of %q comes from %v", searched[start:end], stored, ranges)
			}
		}

		var d Document
		d.AddText(NewAnalyzerOf(DefaultLanguage, Version4), searched, 1)
		if _, err := DecodeTerms(nil, d.Encode()); err != nil {
			t.Fatalf("the terms of %q: %v", stored, err)
		}
	})
}

// BenchmarkProse reads texts that repeat what is never closed. The time for each byte must not grow with the size.
func BenchmarkProse(b *testing.B) {
	a := NewAnalyzerOf(DefaultLanguage, Version4)
	for _, shape := range []struct{ name, first, unit, last string }{
		{"comments", "", "<!--", "-->"},
		{"scripts", "", "<script>a ", "</script>"},
		{"scripts and styles", "", "<script>a <style>b ", "`</script></style>"},
		{"quotes", "", `<a b="`, ""},
		{"attributes", "<a ", `b="c" d='e> `, ""},
		{"backticks", "", "a` `` ``` ", ""},
		{"fences", "````\n", "```\n", ""},
		{"blank lines", "a", "\n    ", "b"},
		{"indented lines", "#", "a\n    - b", ""},
		{"code of forums", "", "[code] [/b]", ""},
		{"targets", "", "[](", ""},
		{"links", "`a` ", "www.a.b,www.]", ""},
		{"links before ideographs", "`a` ", "(www.a.b,www.)/a猫", ""},
		{"numbers", "", "12 3.4-", ""},
	} {
		for _, kilobytes := range []int{4, 64} {
			stored := shape.first + strings.Repeat(shape.unit, kilobytes<<10/len(shape.unit)) + shape.last
			b.Run(fmt.Sprint(shape.name, "/", kilobytes), func(b *testing.B) {
				b.SetBytes(int64(len(stored)))
				var d Document
				for b.Loop() {
					d.AddText(a, Reading{}.Prose(stored).WithoutLinks(), 1)
					d.Encode()
				}
			})
		}
	}
}
