package health

import (
	"strings"
	"testing"
)

// A frame keeps its first lines if the terminal is too small, because it would scroll them away.
func TestVisible(t *testing.T) {
	t.Parallel()
	text := "degraded\n" + strings.Repeat("r", 25) + "\na\nb\nc\n" // of six lines at a width of 20
	for _, tc := range []struct {
		width, height int
		want          string
	}{
		{0, 0, text},
		{20, 7, text},
		{30, 6, text},
		{20, 6, text[:len(text)-4] + "2 more lines do not fit\n"},
		{20, 4, "degraded\n4 more lines do not fit\n"},
		{20, 2, "5 more lines do not fit\n"},
		{20, 1, "5 more lines do not fit\n"},
	} {
		if got := visible(text, tc.width, tc.height); got != tc.want {
			t.Errorf("%dx%d: %q, want %q", tc.width, tc.height, got, tc.want)
		}
	}
	if colour := "\x1b[1;31mcritical\x1b[0m\n"; visible(colour, 8, 2) != colour {
		t.Error("colours count as characters")
	}
}
