package faults

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestManual_HasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range Of(Sickness) {
		row := fmt.Sprintf("| `%s` | %s | %s |", f.Command, f.Severity, map[bool]string{true: "yes", false: "no"}[f.Counts])
		if !strings.Contains(string(page), row) {
			t.Errorf("the page lacks the row %s", row)
		}
	}
}

func TestStarver_LeavesTheProcessRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		var s Starver
		began := time.Now()
		for range 2 {
			s.Start(func(paused bool) { calls = append(calls, fmt.Sprint(time.Since(began), paused)) })
		}
		time.Sleep(3100 * time.Millisecond)
		s.Stop()

		if want := []string{"1.2s true", "1.8s false", "3s true", "3.1s false"}; !slices.Equal(calls, want) {
			t.Errorf("the calls are %q, want %q", calls, want)
		}
	})
}
