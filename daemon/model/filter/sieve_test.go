package filter_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/testenv"
)

// edgeValues are scalars at the edges of each kind, and neighbours that have one abbreviation.
var edgeValues = strings.Fields(`-1e999 -1e300 -9007199254740993 -9007199254740992 -2.5 -1e-320 -0 0 0.0 1e-320 1 1.0 "1" "+1" 1.0000000000000002
	7 "07" 10 2020 9007199254740992 9007199254740993 1e999 "0000-01-01T00:00:00+23:00" "1969-12-31T23:59:59.9999999Z" "1970-01-01T00:00:00Z"
	"2021-05-01T12:00:00Z" "2021-05-01T14:00:00+02:00" "2021-05-01T12:00:00.0000001Z" "9999-12-31T23:59:59Z" "" "\u0000" "2021-05-01" "7up" "-5%" "100%" "1,5l"
	"2021-04-30T23:00:00-12:00" "2021-05-01T00:30:00+14:00" "2021-05-02" "2021-05-05" "2021-05" "2021-1" "2021-10-05" "2021-05-01T12" "2021-02-30"
	"2021-05-01T12:00" "2021-05-01T12:00:00-0700" "2019-06-01" "2021-05-31T23:00-12:00" "2021-12-31" "2021-05-01T12:00CST" "2021-05-32" 2021 "A" "a"
	"a\nb" "abcdefg" "abcdefgh" "abcdefgi" "abcdefghi" "inf" "true" "é" "😀😀" false true`)

func TestAbbreviate_KeepsTheOrder(t *testing.T) {
	for _, a := range edgeValues {
		for _, b := range edgeValues {
			x, y := value.Abbreviate([]byte(a)), value.Abbreviate([]byte(b))
			if v, w := value.Of([]byte(a)), value.Of([]byte(b)); x == 0 || x < y && v.Compare(&w) >= 0 {
				t.Errorf("%s is abbreviated as %#x, and %s as %#x", a, x, b, y)
			}
		}
	}
}

func TestSieve_AgreesWithTheCondition(t *testing.T) {
	testenv.Slow(t)
	bounds := []string{"-Inf"}
	for _, v := range edgeValues {
		bounds = append(bounds, strings.Trim(v, `"`))
	}
	decided := 0
	for i, from := range bounds {
		for j, to := range bounds {
			r := filter.Range{From: from, To: to, Above: i%2 == 0, Below: j%2 == 0}
			for _, c := range []filter.Condition{
				{Ranges: []filter.Range{r}},
				{Ranges: []filter.Range{r, {From: "5", To: "11"}}},
				{Ranges: []filter.Range{r}, Values: []string{"7", "a"}},
			} {
				sieve, test := c.Sieve(), c.Test()
				for _, v := range edgeValues {
					holds, sure := sieve.Decide(value.Abbreviate([]byte(v)))
					if sure && holds != test([]byte(v)) {
						t.Fatalf("%+v holds for %s: %t, says its sieve", c, v, holds)
					}
					if short := value.Abbreviate([]byte(v)); sieve.Excludes(short, short) && test([]byte(v)) {
						t.Fatalf("%+v holds for %s, which its sieve excludes", c, v)
					}
					if sure {
						decided++
					}
				}
			}
		}
	}
	if decided == 0 {
		t.Error("no value was decided")
	}
}
