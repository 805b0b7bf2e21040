package filter_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func TestRange_ComparesTimesInAnySpelling(t *testing.T) {
	t.Parallel()
	times := map[string]string{
		"a": "2005-07-08", "b": "2005-07-08 09:00:00", "c": "2005-07-08 02:30:00-0700", "d": "2005-07-08 23:00:00-08",
		"e": "2005-07-09 01:00:00+05:30", "f": "",
	}
	for text, want := range map[string]string{
		"at>=2005-07-08T00:00:00Z, at<2005-07-09T00:00:00Z": "abce",
		"at:2005-07-08 09:00:00..2005-07-08 09:30:00":       "bc",
		"at:2005-07-08T09:30:00Z":                           "c",
		"at<2005-07-08T09:00":                               "a",

		// A date stands for the day as it is written.
		"at>=2005-07-08, at<2005-07-09": "abcd",
		"at<2005-07-09":                 "abcd",
		"at:2005-07-08":                 "a",
		"at>=2005-07":                   "abcde",
	} {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		for id, at := range times {
			if got := f.Matches(id, []byte(`{"at":"`+at+`"}`)); got != strings.Contains(want, id) {
				t.Errorf("%s holds for %q: %t", text, at, got)
			}
		}
	}
}
