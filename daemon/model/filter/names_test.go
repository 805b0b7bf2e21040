package filter_test

import (
	"encoding/json"
	"slices"
	"testing"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func FuzzSplitEntries(f *testing.F) {
	f.Add(`size (w,h)`, ` 12" \ `, `"a, b`)
	f.Fuzz(func(t *testing.T, first, second, anything string) {
		filter.SplitEntries(anything)
		if !utf8.ValidString(first) || !utf8.ValidString(second) {
			return
		}

		a, _ := json.Marshal(first) // Strings can always be encoded.
		b, _ := json.Marshal(second)
		var got []string
		for _, entry := range filter.SplitEntries(string(a) + ":asc , " + string(b)) {
			name, rest, _ := filter.CutQuoted(entry)
			got = append(got, name, rest)
		}
		if want := []string{first, ":asc", second, ""}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
