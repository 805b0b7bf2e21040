package interpret

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

func TestScanHalves_AgreesWithTheTokenizer(t *testing.T) {
	t.Parallel()
	c := &entity.Collection{}
	c.Analysis = text.Latest
	d := &dictionary{Lexer: NewLexer(c, c.Analyzer())}

	words := strings.Fields("star star STAR Štar stár stars lodestar wars Wars wárs wall west 4 &Scaron;tar")
	gaps := []string{" ", " ", " ", "-", " - ", ", ", ". ", "\n", " (", ") ", " <b>", "</b> ", "&nbsp;", "—", ` "`}
	random := rand.New(rand.NewPCG(1, 2))

	seen := map[adjacency]bool{}
	for range 5000 {
		var description strings.Builder
		for range 3 {
			description.WriteString(words[random.IntN(len(words))])
			description.WriteString(gaps[random.IntN(len(gaps))])
		}
		attrs, err := json.Marshal(map[string]string{"about": description.String()})
		if err != nil {
			t.Fatal(err)
		}

		got := d.scanHalves(attrs, "star", "wa")
		seen[got] = true
		want := d.hasAdjacentText(attrs, "star", "wa")
		if got != maybeAdjacent && (got == clearlyAdjacent) != want {
			t.Fatalf("%s: the scan returns %d, but adjacent is %t", attrs, got, want)
		}
	}
	if !seen[clearlyApart] || !seen[clearlyAdjacent] {
		t.Errorf("the scan only returned %v", seen)
	}
}

func FuzzNextStart(f *testing.F) {
	f.Add([]byte(`{"about":"A lone STAR, the last of the east coast's stars\nand stripes &amp; a stár at rest"}`))
	f.Add([]byte(`sussssssssssssst]]]]]]]]]\]]]]]]]]]]&''''''''''st`))

	f.Fuzz(func(t *testing.T, attrs []byte) {
		want := len(attrs)
		for at := len(attrs) - 2; at >= 0; at-- {
			isEncoded := needsDecoding(attrs[at]) || needsDecoding(attrs[at+1])
			if isEncoded || strings.EqualFold(string(attrs[at:at+2]), "st") {
				want = at
			}
			if got := nextStart(attrs, at, "star"); got != want {
				t.Fatalf("%q from %d: got %d, want %d", attrs, at, got, want)
			}
		}
	})
}
