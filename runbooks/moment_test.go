package runbooks

import (
	"testing"
	"time"
)

func TestLedger_IsJudgedAgainstTheMoment(t *testing.T) {
	moment := time.Date(2026, 12, 25, 14, 2, 59, 0, time.UTC)
	// Two writes are before the moment, two near it, and two after it.
	offsets := []time.Duration{-2 * time.Second, -time.Second, -clockDoubt / 2, clockDoubt / 2, time.Second, 2 * time.Second}
	for restored, want := range map[string]Count{
		"xx....": {Acknowledged: 2},
		"xxx...": {Acknowledged: 3},
		"xxxx..": {Acknowledged: 4},
		".x....": {Acknowledged: 2, Lost: 1}, // the deletion was restored too
		"x.....": {Acknowledged: 2, Lost: 1},
		"xx.x..": {Acknowledged: 4, Lost: 1},
		"xxxxx.": {Acknowledged: 4, Extra: 1},
		"x?x...": {Acknowledged: 2, Unknown: 1},
	} {
		var entries []entry
		for i, d := range offsets {
			e := entry{sent: moment.Add(d), restored: restored[i] == 'x'}
			if restored[i] != '?' {
				e.acknowledged = e.sent.Add(time.Millisecond)
			}
			entries = append(entries, e)
		}
		got := judgeLedger(entries, moment)
		if got.LongestPauseMS = 0; got != want {
			t.Errorf("%s: %+v, want %+v", restored, got, want)
		}
	}
}
