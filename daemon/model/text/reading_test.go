package text

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// markupPieces and linkPieces are the parts of texts at which the reading of markup and of links takes a decision.
var (
	markupPieces = []string{
		"<!--", "-->", "<!-->", "<", ">", "</", "/>", "<b>", "</b>", "<p>", "<a x=", `"`, "'", "<script>", "</script>", "<style", "<table>",
		"&lt;", "&gt;", "&amp;", "&nbsp", "&#", "&eacute;", ";", " ", "oak", "é",
	}
	linkPieces = []string{
		"www.", "www.a.b,www.", "(www.a.b,www.)", "http://", "a.com", ",", ".", "/", "/a", "?", "(", ")", "[", "]", "](", "[/", "**", ".jpg",
		"/x.png", "猫", "a猫", "Oak", "data:", " ",
	}
)

// drawText returns up to twelve pieces, one after the other.
func drawText(random *rand.Rand, pieces []string) string {
	var s strings.Builder
	for range 1 + random.IntN(12) {
		s.WriteString(pieces[random.IntN(len(pieces))])
	}
	return s.String()
}

// The digests are those of the release that has introduced version 3. Members compute different indexes if one changes.
func TestVersion3_ReadsDrawnTextsAsItsRelease(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 3))
	markup, links := sha256.New(), sha256.New()
	for range 10_000 {
		s := drawText(random, markupPieces)
		body, bodyOrigins := Reading{Traces: true}.Visible(s)
		title, titleOrigins := Reading{Title: true, Traces: true}.Visible(s)
		markup.Write(fmt.Append(nil, body, bodyOrigins, title, titleOrigins, WithoutEntities(s)))
	}
	for range 50_000 {
		links.Write([]byte(WithoutLinks(drawText(random, linkPieces))))
	}

	const want = "markup fdd1199599918787, links b3f31c70e37b39e3"
	if got := fmt.Sprintf("markup %.8x, links %.8x", markup.Sum(nil), links.Sum(nil)); got != want {
		t.Errorf("the digests are %q, want %q", got, want)
	}
}

// BenchmarkReading reads texts that repeat what is never closed. The time for each byte must not grow with the size.
func BenchmarkReading(b *testing.B) {
	readings := map[string]func(string){
		"body":  func(s string) { WithoutLinks(Visible(s)) },
		"title": func(s string) { Reading{Title: true, Traces: true}.Visible(s) },
		"query": func(s string) { WithoutEntities(s) },
	}
	for _, shape := range []struct{ name, reading, first, unit, last string }{
		{"words", "title", "<b>Sale ", "oak ", ""},
		{"open comments", "title", "<b>Sale ", "<!--", ""},
		{"comments with one end", "title", "", "<!--", "-->"},
		{"comments with one end", "query", "&amp;", "<!--", "-->"},
		{"links that are cut", "body", "", "www.a.b,www.]", ""},
		{"links before ideographs", "body", "", "(www.a.b,www.)/a猫", ""},
	} {
		for _, kilobytes := range []int{4, 64} {
			stored := shape.first + strings.Repeat(shape.unit, kilobytes<<10/len(shape.unit)) + shape.last
			b.Run(fmt.Sprint(shape.reading, "/", shape.name, "/", kilobytes), func(b *testing.B) {
				b.SetBytes(int64(len(stored)))
				for b.Loop() {
					readings[shape.reading](stored)
				}
			})
		}
	}
}
