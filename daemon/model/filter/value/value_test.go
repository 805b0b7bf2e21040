package value_test

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Each element has the spellings of one value, and each list ascends.
var (
	numbers = [][]string{
		{"-1e999"}, {"-9007199254740993"}, {"-9007199254740992"}, {"0", "-0"}, {`"9.50"`, "9.5"}, {"10", "1e1"}, {"9007199254740992"},
		{"9007199254740993", "9.007199254740993e15"}, {"1e999"}, {"2e999"},
	}
	times = [][]string{
		{`"1998-99"`}, {`"1999-00"`}, {`"2011-12"`}, {`"2011-12-31"`}, {`"2012-13"`},
		{`"2024-01-01T01:00:00+02:00"`, `"2023-12-31T23:00:00Z"`}, {`"2024-00-00"`}, {`"2024-01"`}, {`"2024-01-00"`},
		{`"2024-01-01"`, `"2024-01-01T00:00:00Z"`}, {`"2023-12-31 20:00:00-08"`, `"2024-01-01 04:00:00"`}, {`"2024-01-02"`},
		{`"2024-01-02T08:59Z"`}, {`"2024-01-02T09"`}, {`"2024-01-02 09:00"`}, {`"2024-01-02 09:00:01 CST"`}, {`"2024-01-02 9:30"`},
		{`"2024-01-02 10:00"`}, {`"2024-01-31 23:00 CST"`}, {`"2024-02"`}, {`"2024-02-29"`}, {`"2024-02-30"`}, {`"2024-02-99"`},
		{`"2024-03"`}, {`"2024-03-01"`},
	}
	texts = [][]string{
		{`""`}, {`"\n"`}, {`"0000-00-00"`}, {`"1234-5678"`}, {`"1a"`}, {`"2024-01-02 10 tips"`}, {`"2024-01-02-notes"`}, {`"A"`},
		{`"Not yet rated"`}, {`"inf"`},
	}
	booleans = [][]string{{"false"}, {"true"}}
)

func reversed(lists ...[][]string) [][]string {
	all := slices.Concat(lists...)
	slices.Reverse(all)
	return all
}

func TestOrder_IsTotal(t *testing.T) {
	t.Parallel()
	for order, sorted := range map[value.Order][][]string{
		value.Ascending:    slices.Concat(numbers, times, texts, booleans),
		value.Descending:   reversed(numbers, times, texts, booleans),
		value.HighestFirst: reversed(texts, booleans, numbers, times),
	} {
		for i, some := range sorted {
			for j, others := range sorted {
				a, b := []byte(some[0]), []byte(others[len(others)-1])
				if got := order.Compare(a, b); got != cmp.Compare(i, j) {
					t.Errorf("order %d: %s compared with %s is %d", order, a, b, got)
				}

				x, y := value.Abbreviate(a), value.Abbreviate(b)
				first, second := order.Rank(value.AbbreviateForSort(a)), order.Rank(value.AbbreviateForSort(b))
				if i <= j && first < second || order.Best(min(x, y), max(x, y)) < first {
					t.Errorf("order %d: the ranks of %s and %s contradict it", order, a, b)
				}
			}
		}
	}
}

func TestBest_RulesOutBlocksOfTextsThatBeginWithDigits(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		order          value.Order
		bar, low, high string
	}{
		{value.Ascending, `"2020-05"`, `"2020-06"`, `"2021-01"`},
		{value.HighestFirst, `"2021-03"`, `"2020-06"`, `"2021-01"`},
		{value.Ascending, `"12A100"`, `"12A200"`, `"12A300"`},
		{value.HighestFirst, `"2021/04/01"`, `"2021/01/01"`, `"2021/03/01"`},
	} {
		best := test.order.Best(value.Abbreviate([]byte(test.low)), value.Abbreviate([]byte(test.high)))
		if best >= test.order.Rank(value.AbbreviateForSort([]byte(test.bar))) {
			t.Errorf("order %d: a block from %s to %s could precede %s", test.order, test.low, test.high, test.bar)
		}
	}
}

func FuzzAbbreviateForSort(f *testing.F) {
	for _, some := range slices.Concat(times, texts) {
		f.Add(strings.Trim(some[0], `"`), "2024-01")
	}
	f.Fuzz(func(t *testing.T, one, other string) {
		a, b := entity.AppendString(nil, one), entity.AppendString(nil, other)
		stored, storedOther := value.Abbreviate(a), value.Abbreviate(b)
		sorted := value.AbbreviateForSort(a)
		if sorted != stored && !stored.MayBeVagueDate() {
			t.Fatalf("a column would not see that %s is a vague date", a)
		}
		if sorted < value.AbbreviateForSort(b) && value.Compare(a, b) >= 0 {
			t.Fatalf("the abbreviations of %s and %s contradict their order", a, b)
		}

		for order := range value.Order(value.Orders) {
			if order.Best(min(stored, storedOther), max(stored, storedOther)) < order.Rank(sorted) {
				t.Fatalf("order %d: %s is beyond the bounds that it has with %s", order, a, b)
			}
		}
	})
}

var spellings = []string{
	"2005-07-08T09:00:00Z", "2005-07-08t09:00:00z", "2005-07-08T9:00:00.0Z", "2005-07-08 09:00:00", "2005-07-08T09:00:00", "2005-07-08 09:00",
	"2005-07-08 09:00:00.000000", "2005-07-08 09:00:00,000", "2005-07-08 09:00:00+00", "2005-07-08 14:30:00+05:30", "2005-07-08 14:21:10+05:21:10",
	"2005-07-08T02:00:00-0700", "2005-07-08 02:00:00 -0700", "2005-07-08 02:00:00.0000000 -07:00", "2005-07-08 09:00:00 UTC",
	"2005-07-08 09:00:00Z", "2005-07-08 02:00:00 -0700 PDT", "2005-07-08 13:00:00 +0400 +04", "2005-07-08 09:00:00 +0000 UTC",
	"2005-07-08T02:00-07:00[America/Los_Angeles]", "2005-07-08T09:00Z[UTC]", "2005-07-07 23:00:00-10", "2005-07-08 11:00:00 GMT+02",
}

func TestRead_FindsATimeAsProgramsWriteIt(t *testing.T) {
	t.Parallel()
	want := value.Read(spellings[0])
	for _, text := range spellings {
		if got := value.Read(text); !got.IsInstant() || got.Compare(&want) != 0 {
			t.Errorf("%s is not read as %s", text, want.Text)
		}
	}
}

func TestRead_TakesWhatIsNoSureTimeForAText(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"0000-00-00", "0000-00-00 00:00:00", "2005-02-29", "2005-13-01", "2005-07", "2005-07-08 ", "2005-07-08 25:00", "2005-07-08 09",
		"2005-07-08 09:00:00 CST", "2005-07-08 09:00:00 PM", "2005-07-08 09:00:00.", "2005-07-08 Minutes", "2005-07-08-12", "07/08/2005",
		"2005-07-08T09:00[Europe/Paris]", "2005-07-08 09:00:00+00 BC",
	} {
		if got := value.Read(text); got.Kind != value.KindText {
			t.Errorf("%s has the kind %d", text, got.Kind)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range spellings {
		f.Add(text)
	}
	f.Add("1e-5")
	f.Fuzz(func(t *testing.T, text string) {
		v := value.Read(text)
		if _, err := strconv.ParseFloat(text, 64); v.Kind == value.KindTime && err == nil {
			t.Fatalf("the number %q is a time", text)
		}

		known, err := time.Parse(time.RFC3339, text)
		if err != nil || len(text) < len("2006-01-02T15:04:05Z") {
			return
		}
		utc := value.Read(known.UTC().Format(time.RFC3339Nano))
		if !v.IsInstant() || utc.IsInstant() && v.Compare(&utc) != 0 {
			t.Fatalf("%q is not read as %v", text, known)
		}
	})
}
