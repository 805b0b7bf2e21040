package progress

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// play gives m work of the given durations, one after the other, and returns the time at the end.
func play(m *Meter, now time.Duration, durations ...time.Duration) time.Duration {
	for i, took := range durations {
		m.Follow(now, uint64(i), uint64(i)+1)
		now += took
		m.Follow(now, uint64(i)+1, uint64(i)+1)
	}
	return now
}

func repeat(n int, durations ...time.Duration) (all []time.Duration) {
	for range n {
		all = append(all, durations...)
	}
	return all
}

func TestMeter_UsualTime(t *testing.T) {
	quick := repeat(300, 2*ms)
	for name, c := range map[string]struct {
		work        []time.Duration
		least, most float64
	}{
		"no work":                        {nil, 0, 0},
		"quick work":                     {repeat(10, quick...), 2, 2},
		"slow work":                      {repeat(5, 800*ms), 800, 800},
		"one long stall":                 {append(repeat(10, quick...), 4*time.Second), 2, 2},
		"work that always takes seconds": {repeat(4, 4900*ms), 4900, 4900},
		"pauses among quick work":        {repeat(10, append([]time.Duration{300 * ms}, quick...)...), 90, 300},
		"slow work that is over":         {append(repeat(5, 800*ms), repeat(17, quick...)...), 2, 2},
	} {
		var m Meter
		got := m.Timing(play(&m, 0, c.work...))
		if got.UsualMS < c.least || got.UsualMS > c.most || got.HighMS < got.UsualMS || got.LeastMS > got.UsualMS || got.WaitingMS != 0 {
			t.Errorf("%s: %+v, want a usual time from %g to %g ms, and no wait", name, got, c.least, c.most)
		}
	}
}

func TestMeter_WaitIsATime(t *testing.T) {
	var m Meter
	m.Follow(time.Hour, 7, 7)
	if got := m.Timing(2 * time.Hour).WaitingMS; got != 0 {
		t.Errorf("an idle stage has waited for %g ms", got)
	}

	m.Follow(2*time.Hour, 7, 8)
	m.Follow(2*time.Hour+time.Minute, 7, 9)
	if got := m.Timing(3 * time.Hour).WaitingMS; got != 3600_000 {
		t.Errorf("two entries that are an hour old have waited for %g ms", got)
	}

	m.Follow(3*time.Hour, 8, 9)
	if got := m.Timing(3 * time.Hour).WaitingMS; got < StuckMS {
		t.Errorf("a stage that is still behind has waited for only %g ms", got)
	}

	m.Follow(3*time.Hour+ms, 9, 9)
	if got := m.Timing(3*time.Hour + ms).WaitingMS; got != 0 {
		t.Errorf("a stage that has caught up has waited for %g ms", got)
	}
}

func TestMeter_WorkThatIsTakenBackDoesNotWait(t *testing.T) {
	var m Meter
	m.Follow(0, 5, 9)
	m.Follow(ms, 5, 5)
	if got := m.Timing(time.Hour).WaitingMS; got != 0 {
		t.Errorf("entries that were cut from the log have waited for %g ms", got)
	}
}

// BenchmarkMeter_Turn is what one turn of a leader with two followers costs: a reading of the clock and four meters.
func BenchmarkMeter_Turn(b *testing.B) {
	var meters [4]Meter
	started := time.Now()
	b.ReportAllocs()
	for i := uint64(0); b.Loop(); i++ {
		now := time.Since(started)
		for j := range meters {
			meters[j].Follow(now, i, i+1)
		}
	}
}

// A disk syncs one batch after the other, so work that arrives during a sync waits for two.
func TestMeter_TimesWorkFromWhenItWasQueued(t *testing.T) {
	var m Meter
	var now time.Duration
	var done, syncing, given uint64
	for ; now < 20*time.Second; now += 10 * ms {
		given++
		if now%(400*ms) == 0 {
			done, syncing = syncing, given
		}
		m.Follow(now, done, given)
	}

	if got := m.Timing(now).UsualMS; got < 550 || got > 800 {
		t.Errorf("with syncs of 400 ms, work usually takes %g ms, want one and a half syncs or more", got)
	}
}
