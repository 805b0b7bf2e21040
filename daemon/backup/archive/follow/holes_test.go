package follow

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// save saves a full backup as "backup save" does, and returns its index.
func (w *world) save(t *testing.T) uint64 {
	return must((&process{world: w}).Save(t.Context())).Index
}

// logged returns the lines of the followers that contain text.
func (w *world) logged(text string) (lines []string) {
	w.locked(func() {
		lines = slices.DeleteFunc(slices.Clone(w.lines), func(line string) bool { return !strings.Contains(line, text) })
	})
	return lines
}

func TestRun_LeavesNoHoleBeforeABackupThatOvertakesIt(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		fullEvery time.Duration
		happens   func(*testing.T, *world)
	}{
		"a shard is created":     {0, func(_ *testing.T, w *world) { w.locked(func() { w.reset = w.last() }) }},
		"the last backup is old": {2 * time.Minute, func(*testing.T, *world) {}},
		"others save backups": {0, func(t *testing.T, w *world) {
			for range relistEvery / (Every / 2) { // One of them comes between a round and the next listing.
				w.save(t)
				<-time.After(Every / 2)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1)
				w.saveLags = 3
				first := w.save(t)
				stop := w.follow(c.fullEvery)
				defer func() { _ = stop(true) }()
				w.writeFor(time.Minute)
				c.happens(t, w)
				w.writeFor(2 * time.Minute)
				if all := w.wantCurrent(t); len(all) != 1 || all[0].FirstIndex != first || w.count("backups/") < 2 {
					t.Errorf("the store covers %v with %d backups, want one range from index %d with several", all, w.count("backups/"), first)
				}
			})
		})
	}
}

func TestRun_CopiesTheLogBeforeBackupsThatWereSavedWhileItWasDown(t *testing.T) {
	testenv.Slow(t)
	for dropped := range 4 { // The members lack the log before this many of the three backups.
		for _, limit := range []int{0, 7} {
			t.Run(fmt.Sprintf("dropped %d, limit %d", dropped, limit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(1)
					w.logLimit = limit
					first := w.save(t)
					stop := w.follow(0)
					w.writeFor(time.Minute)
					_ = stop(true)
					ends := []uint64{w.ranges(t)[0].LastIndex}
					for range 3 {
						w.writeFor(30 * time.Second)
						ends = append(ends, w.save(t))
					}
					w.writeFor(10 * time.Second)
					ranges, gaps := 1, []string{}
					for i := range dropped {
						ranges, first, w.compacted = 2, ends[i+1], ends[i+1]-5
						gaps = append(gaps, fmt.Sprintf("the members no longer have the log after index %d; resuming after index %d", ends[i], ends[i+1]))
					}

					stop = w.follow(0)
					defer func() { _ = stop(true) }()
					w.writeFor(relistEvery + time.Minute) // It ends before a merge, which would not fit the limit.
					if all := w.wantCurrent(t); len(all) != ranges || all[0].FirstIndex != first || w.count("backups/") != 4 {
						t.Errorf("the store covers %v with %d backups, want %d ranges, the newest from index %d, and 4", all, w.count("backups/"), ranges, first)
					}
					if got := w.logged("no longer have"); !slices.Equal(got, gaps) {
						t.Errorf("logged %q, want %q", got, gaps)
					}
					if got, want := w.logged("following cluster")[1], fmt.Sprintf("after index %d,", ends[0]); !strings.Contains(got, want) {
						t.Errorf("logged %q, want %q in it", got, want)
					}
				})
			})
		}
	}
}
