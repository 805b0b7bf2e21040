package backuplog

import "time"

const (
	// slotsPerWindow is the number of buckets in a burst's sliding window, which bounds its memory use.
	slotsPerWindow = 60
	// surgeFactor is the change in rate that distinguishes a mass deletion from the routine ones around it.
	surgeFactor = 10
)

// burst groups the item deletions, or the user deletions, in one collection.
//
// A pause ends a burst. That alone is not enough if clients delete all day, because the restore target for a
// mass deletion would be hours too early. A burst therefore also ends when the rate rises or falls by
// surgeFactor. The rate is measured over a sliding window as long as the pause. A surge is dated to the start
// of the window in which it is detected, so that its target errs on the early side.
type burst struct {
	older    Change   // the deletions before the window
	window   []Change // the deletions in it, in slots
	inWindow uint64
	surging  bool // The rate has risen, and the older deletions do not reflect that yet.
}

// extend adds the later deletions of next to c, which may be empty.
func (c *Change) extend(next Change) {
	if c.Count == 0 {
		*c = next
		return
	}
	c.Count += next.Count
	c.LastIndex, c.LastTime = next.LastIndex, next.LastTime
	c.TimeInDoubt = c.TimeInDoubt || next.TimeInDoubt
}

// idle reports whether more than o.Pause has passed since the burst's last deletion.
func (b *burst) idle(now time.Time, o Options) bool {
	return len(b.window) > 0 && now.Sub(b.window[len(b.window)-1].LastTime) > o.Pause
}

// add records next, the deletions in one log entry. If a burst ended before them, add returns it; otherwise
// the result's Count is 0.
func (b *burst) add(next Change, o Options) (ended Change) {
	if b.idle(next.Time, o) {
		ended = b.end()
	}
	start := next.Time.Add(-o.Pause)
	for len(b.window) > 0 && b.window[0].LastTime.Before(start) {
		b.older.extend(b.window[0])
		b.inWindow -= b.window[0].Count
		b.window = b.window[1:]
	}
	var windows float64 // the time span of the older deletions, in windows
	if b.older.Count > 0 {
		windows = float64(start.Sub(b.older.Time)) / float64(o.Pause)
	}
	before, now := float64(b.older.Count)/max(windows, 1), float64(b.inWindow+next.Count)
	switch {
	case before >= float64(o.MinDeleted) && now*surgeFactor <= before:
		ended = b.end()
	case now >= float64(o.MinDeleted) && now >= before*surgeFactor:
		if !b.surging && windows >= 1 {
			ended, b.older = b.older, Change{}
		}
		b.surging = true
	case now < 2*before:
		b.surging = false
	}
	if last := len(b.window) - 1; last >= 0 && next.Time.Sub(b.window[last].Time) < o.Pause/slotsPerWindow {
		b.window[last].extend(next)
	} else {
		b.window = append(b.window, next)
	}
	b.inWindow += next.Count
	return ended
}

// end returns the burst's deletions as a single Change, and resets the burst.
func (b *burst) end() Change {
	all := b.older
	for _, slot := range b.window {
		all.extend(slot)
	}
	*b = burst{}
	return all
}
