package output

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAlign_GoesByTheWidthOnATerminal(t *testing.T) {
	columns := []Column{{}, {Right: true, Min: 8}, {}}
	for cell, width := range map[string]int{
		"": 0, " a ": 3, "a_b.C": 5, "東京": 4, "ｱｲ": 2, "e\u0301": 1, "°±é": 3, "🇯🇵": 2, "👍🏽": 2, "❤️": 2, "\u3000a": 3,
	} {
		fill := strings.Repeat(" ", 6-width)
		want := []string{"xxxxxx    xxxxxx  |", cell + fill + "    " + fill + cell + "  |"}
		got, err := align(columns, [][]string{{"xxxxxx", "xxxxxx", "|"}, {cell, cell, "|"}})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestAlign_KeepsEmptyAndLongCells(t *testing.T) {
	long := strings.Repeat("word ", 1000) + "end"
	for _, c := range []struct {
		rows [][]string
		want []string
	}{
		{[][]string{{"", ""}}, []string{""}},
		{[][]string{{"", "a"}, {"", ""}, {"", "a"}, {"", ""}}, []string{"  a", "", "  a", ""}},
		{[][]string{{long, long}}, []string{long + gap + long}},
	} {
		got, err := align(make([]Column, 2), c.rows)
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}

// The time for a row must not depend on the number of rows.
func BenchmarkAlign(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			rows := make([][]string, n)
			for i := range rows {
				rows[i] = []string{fmt.Sprint("item-", i), fmt.Sprint(i), "東京物語", "a note"}
			}
			for b.Loop() {
				if _, err := align(make([]Column, 4), rows); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/row")
		})
	}
}
