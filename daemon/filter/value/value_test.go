package value_test

import (
	"cmp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/filter/value"
)

// Each element has the spellings of one value, and each list ascends.
var (
	numbers = [][]string{
		{"-1e999"}, {"-9007199254740993"}, {"-9007199254740992"}, {"0", "-0"}, {`"9.50"`, "9.5"}, {"10", "1e1"}, {"9007199254740992"},
		{"9007199254740993", "9.007199254740993e15"}, {"1e999"}, {"2e999"},
	}
	times = [][]string{
		{`"2024-01-01T01:00:00+02:00"`, `"2023-12-31T23:00:00Z"`}, {`"2024-01-01"`, `"2024-01-01T00:00:00Z"`},
		{`"2023-12-31 20:00:00-08"`, `"2024-01-01 04:00:00"`}, {`"2024-01-02"`},
	}
	texts    = [][]string{{`""`}, {`"\n"`}, {`"1a"`}, {`"A"`}, {`"Not yet rated"`}, {`"inf"`}}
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
				if i <= j && order.Rank(x) < order.Rank(y) || order.Best(min(x, y), max(x, y)) < order.Rank(x) {
					t.Errorf("order %d: the ranks of %s and %s contradict it", order, a, b)
				}
			}
		}
	}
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
