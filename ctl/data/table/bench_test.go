package table

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tidaldb/tidal/testenv"
)

// repeating is an endless file.
type repeating struct {
	text string
	at   int
}

func (r *repeating) Read(p []byte) (int, error) {
	n := copy(p, r.text[r.at:])
	r.at = (r.at + n) % len(r.text)
	return n, nil
}

var endlessFiles = []struct{ name, head, row string }{
	{"csv-signals", "userId,movieId,rating,at\n", "414,2571,4.5,964982703\n"},
	{"csv-items", "id,title,genres,price,at\n", "11,\"American President, The (1995)\",Comedy|Drama|Romance,12.5,2025-04-03T14:30:00Z\n"},
	{"csv-windows", "id;title;price;at\r\n", "11;Caf\xe9, noir;1.212,5;03.04.2025 14:30\r\n"},
	{"ndjson", "", `{"id":"11","title":"American President, The (1995)","genres":["Comedy","Drama"],"price":12.5,"at":964982703}` + "\n"},
	{"json", "[", `{"id":"11","title":"American President, The (1995)","genres":["Comedy","Drama"],"price":12.5,"at":964982703},`},
}

func openEndless(t testing.TB, head, row string) *Reader {
	t.Helper()
	var opts Options
	if !utf8.ValidString(row) {
		opts.Encoding = "windows-1252"
	}
	r, err := Open(io.MultiReader(strings.NewReader(head), &repeating{text: strings.Repeat(row, 1000)}), "f", opts)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.SetType("at", Time); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestReader_DoesNotAllocateForARow(t *testing.T) {
	testenv.Slow(t)
	for _, f := range endlessFiles {
		r := openEndless(t, f.head, f.row)
		if n := testing.AllocsPerRun(1000, func() {
			if _, err := r.Next(); err != nil {
				t.Fatal(err)
			}
		}); n > 0 {
			t.Errorf("%s: %v allocations for a row", f.name, n)
		}
	}
}

func BenchmarkReader(b *testing.B) {
	for _, f := range endlessFiles {
		b.Run(f.name, func(b *testing.B) {
			r := openEndless(b, f.head, f.row)
			b.SetBytes(int64(len(f.row)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := r.Next(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
