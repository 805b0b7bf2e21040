package filter_test

import (
	"slices"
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

		// An inclusive bound covers its whole day, month or year, and an exclusive one leaves all of it out.
		"at<=2005-07-08":                  "abcd",
		"at>2005-07-08":                   "e",
		"at:2005-07-08..2005-07-08":       "abcd",
		"at:2005-07-08T09:15..2005-07-08": "cd",
		"at:2005-06..2005-07":             "abcde",
		"at:2005-07-09..2005-07":          "e",
		"at:2005-07-09..2005":             "e",
		"at>2005-07":                      "",
		"at<=2005":                        "abcde",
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

func TestRange_NumericBoundsCompareOnlyNumbers(t *testing.T) {
	t.Parallel()
	values := []string{"-5%", "5%", "25 %", "100%", "2.5 m²", "1,5 l", "3 for 2", "1.2.10", "2021-05-01", "2021/05", "30000-1", "n/a"}

	for text, want := range map[string][]string{
		"a>=20":        {"25 %", "100%"},
		"a<20":         {"-5%", "5%", "2.5 m²"},
		"a:5..5":       {"5%"},
		"a<0":          {"-5%"},
		"a>1767225600": nil,

		// Years also apply to strings that start with a year.
		"a:2020..2022": {"2021-05-01", "2021/05"},
		"a>2020":       {"2021-05-01", "2021/05"},
		"a>2021":       nil,
		"a:2020..2021": {"2021-05-01", "2021/05"},
		"a:2019..2020": nil,
	} {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}

		var got []string
		for _, v := range values {
			if f.Matches("id", []byte(`{"a":"`+v+`"}`)) {
				got = append(got, v)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s matches %q, want %q", text, got, want)
		}
	}
}
