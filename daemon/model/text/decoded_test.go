package text

import (
	"slices"
	"testing"
)

// Append has a fast path of its own, and must accept and decode exactly what DecodePostings does.
func FuzzDecoded_Append(f *testing.F) {
	for _, b := range []string{"\x01", "\x01\x01\x01", "\x00\x00", "\x01\x01\x00\x00\x01\x01", "\xff\xff\x01\x01", "\xfe\xff\xff\xff\x0f\x01\x7f\x01\x7f\x01\x01\x01"} {
		f.Add([]byte(b))
	}
	f.Add(AppendPostings(nil, []Posting{{3, 1}, {4, 255}, {131, 0}, {259, 7}, {20_000, 9}, {20_001, 128}, {5, 2}, {6, 3}, {7, 4}, {8, 5}}))

	f.Fuzz(func(t *testing.T, b []byte) {
		want, malformed := DecodePostings(nil, b)
		var d Decoded
		if err := d.Append(b); (err == nil) != (malformed == nil) {
			t.Fatalf("%x: error %v, want %v", b, err, malformed)
		}
		if malformed != nil {
			return
		}

		SortPostings(want)
		d.Sort()
		var got []Posting
		for i, number := range d.Numbers {
			got = append(got, Posting{number, d.Weights[i]})
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%x is decoded as %v, want %v", b, got, want)
		}
	})
}
