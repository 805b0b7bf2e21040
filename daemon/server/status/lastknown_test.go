package status

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLastKnown_DoesNotWaitForADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var known lastKnown[int]
		if got := known.get(func() int { return 1 }); got != 1 {
			t.Errorf("a quick read returns %d, want 1", got)
		}

		hangs := func() int {
			time.Sleep(time.Hour)
			return 2
		}
		began := time.Now()
		if first, second := known.get(hangs), known.get(hangs); first != 1 || second != 1 || time.Since(began) != readPatience {
			t.Errorf("reads that hang return %d and %d after %s, want the last value after one wait", first, second, time.Since(began))
		}

		time.Sleep(time.Hour)
		if got := known.get(func() int { return 3 }); got != 3 {
			t.Errorf("after the disk has returned, a read returns %d, want 3", got)
		}
	})
}
