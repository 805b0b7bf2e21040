package importer

import (
	"strings"
	"testing"
)

func TestSurvey_OutliersDoNotChangeTheScale(t *testing.T) {
	for _, c := range []struct {
		ratings string
		limit   float64
		refused uint64
	}{
		{"3 5 44", 2, 1},
		{"3 5 -1", 2, 1},
		{"0 1 1 5", 0, 1},
		{"7 9 99", 4, 1},
		{strings.Repeat("4 ", 300) + "44 45 -1", 2, 3},
		{"3 5 44 60", 40, 0},
		{"1 1 5", 2, 0},
		{"1 1 -1", 0, 0},
		{"-2 -1 2", 0, 0},
		{"1 1 1", 0, 0},
		{"500 900", 40, 0},
	} {
		s, types := survey(t, "item,rating\na,"+strings.ReplaceAll(c.ratings, " ", "\na,")+"\n", Choices{}, nil)
		if types.dislikeUpTo != c.limit || s.Refused != c.refused {
			t.Errorf("%.20s: the limit is %v with %d refused, want %v with %d", c.ratings, types.dislikeUpTo, s.Refused, c.limit, c.refused)
		}
	}
	if s, _ := survey(t, "item,rating\na,3\na,5\na,44\n", Choices{DislikeUpTo: new(2.0)}, nil); s.Refused != 0 {
		t.Errorf("with a limit from the user, a row is refused: %v", s.FirstRefused)
	}
}
