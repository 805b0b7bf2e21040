package move

import (
	"testing"
	"time"
)

func TestTableProgress(t *testing.T) {
	for want, got := range map[string]string{
		"[####------------] 25%, 500 rows, 50/s, 30s left": tableProgress(100, 400, 500, 10*time.Second, true),
		"100%, 500 rows, 50/s":                             tableProgress(400, 400, 500, 10*time.Second, false),
		"100 B":                                            tableProgress(100, -1, 0, 10*time.Second, true),
	} {
		if got != want {
			t.Errorf("the progress is %q, want %q", got, want)
		}
	}
}
