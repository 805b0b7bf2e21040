package kit

import (
	"slices"
	"testing"
	"time"
)

func TestPace_HasALineForEachPhaseAndEveryFewSeconds(t *testing.T) {
	var p Pace
	var lines []int64
	for second := range int64(15) {
		phase := "snapshot"
		if second >= 12 {
			phase = "log"
		}
		if p.Due(time.Unix(second, 0), phase) {
			lines = append(lines, second)
		}
	}

	if want := []int64{0, 5, 10, 12}; !slices.Equal(lines, want) {
		t.Errorf("there are lines after %v seconds, want %v", lines, want)
	}
}
