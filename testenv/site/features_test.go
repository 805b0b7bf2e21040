//go:build full || soak

package site

import (
	"slices"
	"testing"
)

func TestFeatures_AreInTheShortestRun(t *testing.T) {
	for _, f := range features() {
		for _, task := range slices.Concat(f.chores, f.checks) {
			if task.first < 1 || task.first > MinDays {
				t.Errorf("a task of %q begins on day %d, want 1 to %d", f.name, task.first, MinDays)
			}
		}
	}
}
