package follow

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// fork replaces the last entries with more new ones within the same history, as a cluster does that was started from a disk image.
func (w *world) fork(lost uint64) {
	w.locked(func() {
		kept := w.last() - lost
		w.logs[w.history] = w.logs[w.history][:kept:kept]
		w.term++
	})
	w.write(int(lost) + 5)
}

func TestRun_LeavesTheStoreToARecoveredHistory(t *testing.T) {
	recovered := ident.History{Epoch: 1, Nonce: 7}.Name(ident.ClusterID{})
	for name, other := range map[string]ident.History{"the original": {}, "a separate recovery": {Epoch: 1, Nonce: 8}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1)
				w.history = recovered
				w.write(10)
				stop := w.follow(0)
				w.writeFor(time.Minute)
				_ = stop(false)

				w.locked(func() { w.history = other.Name(ident.ClusterID{}) })
				w.write(5)
				stop = w.follow(0)
				w.writeFor(time.Minute)

				if err := stop(false); !errors.Is(err, ErrStoreAhead) {
					t.Errorf("Run = %v", err)
				}
				if newest := w.ranges(t)[0].History; newest != recovered {
					t.Errorf("the store's newest history is %s, want %s", newest, recovered)
				}
			})
		})
	}
}

func TestRun_NeverContinuesTheStoreWithAForkedLog(t *testing.T) {
	for name, c := range map[string]struct{ hasSegments, restarts, saves bool }{
		"while following":      {hasSegments: true},
		"between two runs":     {hasSegments: true, restarts: true},
		"and a backup follows": {hasSegments: true, restarts: true, saves: true},
		"before a full backup": {restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1)
				w.write(10)
				stop := w.follow(0)
				if c.hasSegments {
					w.writeFor(time.Minute)
				}
				<-time.After(time.Minute + time.Second)
				before := w.wantCurrent(t)[0].LastIndex

				if c.restarts {
					_ = stop(true)
				}
				w.fork(3)
				if c.saves {
					must((&process{world: w}).Save(t.Context()))
				}
				if c.restarts {
					stop = w.follow(0)
				}
				w.writeFor(time.Minute)

				err := stop(false)
				if _, isFatal := errors.AsType[*FatalError](err); !isFatal || !strings.Contains(err.Error(), "use another store") {
					t.Errorf("Run = %v", err)
				}
				if after := w.lastArchived(t); after != before {
					t.Errorf("the store's log has grown from index %d to %d", before, after)
				}
			})
		})
	}
}

func TestRun_RemembersAForkAfterTheMembersHaveDiscardedTheEntries(t *testing.T) {
	for name, isBehind := range map[string]bool{"found by its entries": false, "found by its end": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1)
				w.write(10)
				stop := w.follow(0)
				w.writeFor(time.Minute)
				_ = stop(false)
				before := w.lastArchived(t)

				w.fork(3)
				if isBehind {
					w.locked(func() { w.logs[w.history] = w.logs[w.history][:before-1] })
				}

				for _, when := range []string{"before", "after"} {
					stop = w.follow(0)
					<-time.After(time.Minute)
					if err := stop(false); !errors.Is(err, ErrStoreAhead) {
						t.Errorf("%s the compaction, Run = %v", when, err)
					}

					w.write(10)
					w.locked(func() { w.compacted = w.last() })
				}
				if after := w.lastArchived(t); after != before {
					t.Errorf("the store's log has grown from index %d to %d", before, after)
				}
			})
		})
	}
}

func TestRun_ContinuesOnceTheMembersHaveTheStoresLogAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.write(10)
		stop := w.follow(0)
		w.writeFor(time.Minute)
		_ = stop(false)

		original := w.logs[w.history]
		w.fork(3)
		stop = w.follow(0)
		<-time.After(time.Minute)
		if err := stop(false); !errors.Is(err, ErrStoreAhead) {
			t.Fatalf("Run = %v", err)
		}

		w.locked(func() { w.logs[w.history] = original })
		stop = w.follow(0)
		w.writeFor(time.Minute)
		if err := stop(false); err != nil || w.lastArchived(t) != w.last() {
			t.Errorf("Run = %v, with the log up to index %d of %d", err, w.lastArchived(t), w.last())
		}
	})
}

func TestRun_DoesNotTakeATruncatedSegmentForAFork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		stop := w.follow(0)
		w.writeFor(time.Minute)
		_ = stop(true)
		w.locked(func() {
			for name, data := range w.files {
				if strings.HasPrefix(name, "log/") {
					w.files[name] = data[:len(data)-1]
				}
			}
		})

		stop = w.follow(0)
		w.writeFor(time.Minute)
		if err := stop(false); err != nil || w.lastArchived(t) != w.last() {
			t.Errorf("Run = %v, with the log up to index %d of %d", err, w.lastArchived(t), w.last())
		}
	})
}

func (w *world) lastArchived(t *testing.T) (last uint64) {
	t.Helper()
	for _, s := range must(archive.List(t.Context(), &process{world: w})) {
		last = max(last, s.Last)
	}
	return last
}
