package text

import (
	"strings"
	"testing"
)

func TestNumbers_AreLongAndInGroups(t *testing.T) {
	t.Parallel()
	a := NewAnalyzerOf(DefaultLanguage, Version4)
	for s, want := range map[string]string{
		"ISBN 978 0 306 40615 7.":               "9780306406157",
		"0-8044-2957-X, 0 8044 2957 x":          "080442957x 080442957x",
		"+1 (415) 555-2671 or 030/123\u00a0456": "14155552671 030123456",
		"415.555.2671 and 01.23.45.67.89":       "4155552671 0123456789",
		"415 555 2671 / 415 555 9999":           "4155552671 4155559999",
		"030 / 123456, (415) 555-2671 x":        "030123456 4155552671",
		"3.1415926, 12345.678 and 1.5 2.5 3.5":  "",
		"1/2 3/4 5/8 7/8":                       "",
		"1920 x 1080, 12 345 and 4155552671":    "",
		"10 20 30 40 50 60 70 80 90":            "",
		"A1234 567 and 1234 567mm":              "",
	} {
		var numbers []string
		for n := range a.Numbers(s) {
			numbers = append(numbers, n.Digits())
		}
		if got := strings.Join(numbers, " "); got != want {
			t.Errorf("%q has the numbers %q, want %q", s, got, want)
		}
	}
}
