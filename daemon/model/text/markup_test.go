package text

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

// Members must agree on the terms of an item, so a released version never changes these results.
func TestVisible_IsWhatAReaderSees(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		`<p class="a>b">Warm</p><P>dry<br/>light`:                  "\nWarm\n\ndry\nlight",
		"a <b>bold</b> <o:p></o:p>word":                            "a bold \n\nword",
		"<b>W</b>ool 東<b>京</b>":                                    "W" + joiner + "ool 東京",
		"<style>p{color:red}</STYLE>x<script>a<b</script>y":        "\n\nx\n\ny",
		"a<!-- note <b> -->b<!-- cut":                              "a\nb\n",
		"The <table> Element, Using <video><br>":                   "The <table> Element, Using <video>\n",
		"Arrow <!-- never closed":                                  "Arrow <!-- never closed",
		`cut <a href="https://example.com/x`:                       "cut ",
		`<img alt="it's src=x>after`:                               "\nafter",
		"List<String> a<b and c>d <3 x < y <10cm <me@example.org>": "List<String> a<b and c>d <3 x < y <10cm <me@example.org>",
		"&bull; caf&eacute; &#233;&#xE9; &#150; &nbsp &amp;":       "• café éé – \u00a0 &",
		"R&D; AT&T this&not &notit; &; &#; &":                      "R&D; AT&T this&not &notit; &; &#; &",
		"&amp;bull; &amp;amp;amp; &amp;x;":                         "• &amp;amp; &x;",
		"&lt;p&gt;Soft&amp;nbsp;&lt;/p&gt;":                        "\nSoft\u00a0\n",
		"<p>Use &lt;div&gt;</p>":                                   "\nUse <div>\n",
	} {
		if got := Visible(stored); got != want {
			t.Errorf("Visible(%q) = %q, want %q", stored, got, want)
		}
	}
}

func TestWithoutLinks_KeepsWhatPeopleSearchFor(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		"https://shop.example.com/a,https://shop.example.com/b":                                                            "",
		"see https://example.com/a?b=c, or www.example.org.":                                                               "see or",
		"[manual](https://example.com/m), ![x](img/a.PNG)":                                                                 "[manual]( ), ![x]( )",
		"詳細はhttps://example.comをご覧ください":                                                                                    "詳細は をご覧ください",
		"Visit www.acme.com.Durable nylon":                                                                                 "Visit Durable nylon",
		"Care: https://acme.com/care,washable.":                                                                            "Care: washable.",
		"(see https://acme.com/care.Größe) www.acme.Com":                                                                   "(see Größe)",
		"https://acme.com/w_300,h_200/a.jpg https://acme.com/@52.1,13.4 www.acme.shop www.Acme":                            "",
		"https://example.com/a，保温杯很好。防水外套":                                                                                 "，保温杯很好。防水外套",
		"https://example.com/a保温杯 https://example.com/商品/1":                                                                "保温杯",
		"Guide: https://example.com/care\u00a0Waterproof":                                                                  "Guide: Waterproof",
		"https://example.com/x•Cordless www.example.com/a—insulated":                                                       "•Cordless —insulated",
		"img/a.jpg|Velvet|/m/b.jpg|https://example.com/c":                                                                  "|Velvet| |",
		"https://example.com/care.Überzug www.example.com.Non-slip www.example.com.Women's":                                "Überzug Non-slip Women's",
		"www.example.com.USB www.example.com.iPhone www.example.com.waterproof":                                            "USB iPhone waterproof",
		"www.example.com;Quilted https://example.com!Lightweight":                                                          "Quilted Lightweight",
		"https://example.com/A.JPG WWW.EXAMPLE.COM/ https://example.co.uk https://example.com/?tags=red,blue":              "",
		"https://example.com/café https://de.example.org/wiki/Größe":                                                       "",
		"红色/蓝色可选尺码表见附件size.pdf":                                                                                            "红色/蓝色可选尺码表见附件size.pdf",
		"https://example.cn/img/2024春季新款.jpg":                                                                              "",
		"[url=https://example.com/x]Bamboo [img]https://example.com/a.jpg[/img]Sturdy **https://example.com/sale**Limited": "[url= ]Bamboo [img] [/img]Sturdy ** **Limited",
		"Website:www.example.com/boots 详情请访问www.example.cn/boots了解 awww.nice":                                              "Website: 详情请访问 了解 awww.nice",
		"[the chart](/pages/fitting), [care](../washing.md)":                                                               "[the chart]( ), [care]( )",
		"/m/b/mb01-blue.jpg":                                   "",
		"/products/red-shoe":                                   "",
		"//cdn.example.com/a":                                  "",
		"data:image/png;base64,iVBORw0KGgo":                    "",
		"in /usr/bin and/or 1/2 of AC/DC":                      "in /usr/bin and/or 1/2 of AC/DC",
		"beach.jpg as .jpg/.png at example.com me@example.com": "beach.jpg as .jpg/.png at example.com me@example.com",
	} {
		got := WithoutLinks(stored)
		if len(got) != len(stored) || strings.Join(strings.Fields(got), " ") != want {
			t.Errorf("WithoutLinks(%q) = %q, want %q with the same length", stored, got, want)
		}
	}
}

func TestVisible_OfATitleKeepsTheTagsThatItIsAbout(t *testing.T) {
	for stored, want := range map[string]string{
		"<b>Bold</b> <span class=x>Tee</span>": "Bold Tee",
		"<h1>Tee</h1>":                         "\nTee\n",
		"<br>":                                 "<br>",
		"The <script> and </script> tags":      "The <script> and </script> tags",
		"<b> vs <strong> and </strong>":        "<b> vs <strong> and </strong>",
		"Why <!-- comments --> matter":         "Why <!-- comments --> matter",
	} {
		if got, _ := (Reading{Title: true}).Visible(stored); got != want {
			t.Errorf("%q shows %q, want %q", stored, got, want)
		}
	}
}

func FuzzVisible(f *testing.F) {
	for _, seed := range []string{`<p a="b">x&amp;<b>é</b>y</p>`, "&lt;b&gt;x&lt;/b&gt;&amp;eacute;", "<style>a</style><!--", "[a](www.b) 猫http://c猫"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, stored string) {
		if !utf8.ValidString(stored) {
			t.Skip("attributes are valid UTF-8")
		}
		visible, origins := Reading{Traces: true}.Visible(stored)
		searched := WithoutLinks(visible)
		if visible != Visible(stored) || !utf8.ValidString(searched) || len(searched) != len(visible) {
			t.Fatalf("%q is seen as %q and as %q, and searched as %q", stored, visible, Visible(stored), searched)
		}

		for start, end := range Places(searched) {
			for _, place := range origins.Of(start, end) {
				if place[0] >= place[1] || place[1] > len(stored) || !utf8.ValidString(stored[place[0]:place[1]]) {
					t.Fatalf("the word %q of %q comes from the bytes %v", searched[start:end], stored, place)
				}
			}
		}
		var d Document
		d.AddTitle(NewAnalyzerOf(DefaultLanguage, Version3), searched, 3)
		terms, err := DecodeTerms(nil, d.Encode())
		if err != nil {
			t.Fatal(err)
		}
		for _, term := range terms {
			if strings.ContainsAny(string(term.Text), "\x00 ") {
				t.Fatalf("%q has the term %q", stored, term.Text)
			}
		}
	})
}

// The time for each byte must not grow with the size, whatever a text repeats.
func BenchmarkVisible(b *testing.B) {
	for name, unit := range map[string]string{
		"text": "Made for long days. ", "markup": `<p style="a">&bull; Dry</p>`, "open tags": `<a x="`, "entities": "&amp;amp", "links": "(a://b)", "styles": "<style></",
	} {
		for _, kilobytes := range []int{4, 256} {
			stored := strings.Repeat(unit, kilobytes<<10/len(unit))
			b.Run(fmt.Sprint(name, "/", kilobytes), func(b *testing.B) {
				b.SetBytes(int64(len(stored)))
				for b.Loop() {
					WithoutLinks(Visible(stored))
				}
			})
		}
	}
}
