package words_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/testenv/seeded"
)

func TestMain(m *testing.M) {
	seeded.Properties()
	m.Run()
}

func TestShortNames(t *testing.T) {
	for _, c := range []struct {
		names string
		width int
		want  string
	}{
		{"us-east us-west", 7, "us-east us-west"},
		{"tidal-orders-production-eu-0 tidal-orders-production-eu-1", 10, "tidal…eu-0 tidal…eu-1"},
		{"tidal-orders-production-eu-1 tidal-orders-production-eu-10", 4, "ti…1 t…10"},
		{"tidal-0.tidal.orders.svc.cluster.local tidal-1.tidal.orders.svc.cluster.local", 13, "tidal-0…local tidal-1…local"},
		{"orders-production-frankfurt-db orders-production-singapore-db", 16, "ord…frankfurt-db ord…singapore-db"},
		{"orders-eu-primary-0 orders-us-primary-0 orders-us-primary-1", 9, "orde…eu…0 orde…us…0 orde…us…1"},
		{"analytics warehouse", 6, "analy… wareh…"},
		{"注文データベース東京 注文データベース大阪", 9, "注文…東京 注文…大阪"},
		{"production-orders-frankfurt-one", 20, "produc…frankfurt-one"},
	} {
		names := strings.Fields(c.names)
		short := words.ShortNames(names, c.width, "…")
		for i, name := range names {
			names[i] = short[name]
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s in %d columns: %s, want %s", c.names, c.width, got, c.want)
		}
	}
}

// Names are made of few parts, so that they share much.
var similarName = rapid.Custom(func(t *rapid.T) string {
	parts := rapid.SampledFrom([]string{"tidal", "orders", "-", ".", "0", "1", "10", "a", "東京", "京", "e\u0301", "🚀", "…", " "})
	return strings.Join(rapid.SliceOfN(parts, 1, 14).Draw(t, "parts"), "")
})

func TestShortNames_DistinctNamesStayDistinct(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		prefix, suffix := similarName.Draw(t, "prefix"), similarName.Draw(t, "suffix")
		names := rapid.SliceOfN(similarName, 1, 30).Draw(t, "names")
		for i := range names {
			if rapid.Bool().Draw(t, "framed") {
				names[i] = prefix + names[i] + suffix
			}
		}
		width := rapid.IntRange(0, 30).Draw(t, "width")
		short := words.ShortNames(names, width, "…")
		owners := map[string]string{}
		for _, name := range names {
			s := short[name]
			if ansi.StringWidth(s) > width || ansi.StringWidth(name) <= width && s != name {
				t.Fatalf("%q in %d columns is %q", name, width, s)
			}
			if other, taken := owners[s]; taken && other != name && width > len(strconv.Itoa(len(names))) {
				t.Fatalf("%q and %q are both %q in %d columns", name, other, s, width)
			}
			owners[s] = name
		}
		slices.Reverse(names)
		if again := words.ShortNames(names, width, "…"); !maps.Equal(again, short) {
			t.Fatalf("the order matters: %q and %q", short, again)
		}
	})
}

// The members of a StatefulSet differ in a number, wherever that stands.
func TestShortNames_KeepTheNumber(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		prefix, suffix := similarName.Draw(t, "prefix"), similarName.Draw(t, "suffix")
		numbers := rapid.SliceOfNDistinct(rapid.IntRange(100, 999), 2, 20, rapid.ID).Draw(t, "numbers")
		var names []string
		for _, n := range numbers {
			names = append(names, fmt.Sprintf("%s-%d-%s", prefix, n, suffix))
		}
		short := words.ShortNames(names, rapid.IntRange(5, 30).Draw(t, "width"), "…")
		for i, name := range names {
			if !strings.Contains(short[name], strconv.Itoa(numbers[i])) {
				t.Fatalf("%q is %q among %q", name, short[name], names)
			}
		}
	})
}
