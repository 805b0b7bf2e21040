package filter_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/filter"
)

func TestParse_SaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"genre:":                        `at position 6: a value of "genre" is missing`,
		"genre":                         `at position 5: expected a colon and a value after "genre"`,
		"a:b,,":                         "at position 4: an attribute is missing",
		"a:b|":                          `at position 4: a value of "a" is missing`,
		"a:..":                          "at position 2: a range without bounds",
		`a:"b`:                          "at position 2: a quote that does not end",
		`a:"b"c`:                        "at position 5: text after a quote",
		strings.Repeat("a:b,", 17):      "at position 64: more than 16 conditions",
		"a:" + strings.Repeat("b", 129): "at position 2: a value of 129 bytes, limit 128",
	} {
		if _, err := filter.Parse(text); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
