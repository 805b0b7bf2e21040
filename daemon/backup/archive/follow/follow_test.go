package follow

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/testenv"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// ranges returns what the store claims, after it has checked that each backup and the log after it have exactly the entries of
// their history, up to the time that they name.
func (w *world) ranges(t *testing.T) []archive.Range {
	t.Helper()
	still := &process{world: newWorld(0)}
	w.locked(func() { still.files, still.logs = maps.Clone(w.files), maps.Clone(w.logs) })
	backups, segments := must(backup.List(t.Context(), still)), must(archive.List(t.Context(), still))
	for _, b := range backups {
		log := still.logs[b.History]
		var got bytes.Buffer
		if err := backup.Read(t.Context(), still, b.Files[0], &got); err != nil || !bytes.Equal(got.Bytes(), textOf(log[:b.Index])) {
			t.Fatalf("backup %s is not the state at index %d: %v", b.Short(), b.Index, err)
		}
		p, _ := archive.Continue(b, segments)
		for _, s := range p.Segments {
			if w.checked[s.Name()] { // The name has the checksum, so the contents never change.
				continue
			}
			w.checked[s.Name()] = true
			got.Reset()
			if err := archive.Read(t.Context(), still, s, &got); err != nil || !bytes.Equal(got.Bytes(), textOf(log[s.After:s.Last])) {
				t.Fatalf("%s has other entries than its history: %v", s.Name(), err)
			}
		}
		if r := p.Range; r.LastIndex < uint64(len(log)) && log[r.LastIndex].at.Before(r.To) {
			t.Fatalf("%s lacks the write of %s", r, log[r.LastIndex].at)
		}
	}
	return archive.Ranges(backups, segments)
}

func (w *world) wantCurrent(t *testing.T) []archive.Range {
	t.Helper()
	all := w.ranges(t)
	if len(all) == 0 || all[0].History != w.history || time.Since(all[0].To) > 10*time.Second {
		t.Fatalf("at %s the store covers %v", now(), all)
	}
	return all
}

func (w *world) count(prefix string) (n int) {
	w.locked(func() {
		for name := range w.files {
			if strings.HasPrefix(name, prefix) {
				n++
			}
		}
	})
	return n
}

// writeFor writes an entry each second.
func (w *world) writeFor(d time.Duration) {
	for range d / time.Second {
		w.write(1)
		<-time.After(time.Second)
	}
}

func TestRun_NeverClaimsWhatTheStoreLacksAndNeverLosesAMoment(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, r := newWorld(seed), rand.New(rand.NewPCG(seed, 1))
				w.failOneIn, w.slow, w.saveTakes = 10+r.IntN(40), 200*time.Millisecond, 20*time.Second
				stops := []func(bool) error{w.follow(10 * time.Minute), w.follow(0)}
				var before []archive.Range
				for range 30 {
					switch i := r.IntN(len(stops)); r.IntN(25) {
					case 0, 1, 2, 3:
						if err, fatal := errors.AsType[*FatalError](stops[i](r.IntN(3) > 0)); fatal {
							t.Fatal(err)
						}
						w.writeFor(time.Duration(r.IntN(30)) * time.Second)
						stops[i] = w.follow(10 * time.Minute)
					case 4:
						w.write(5)
						w.locked(func() { w.compacted = w.last() - 2 })
					case 5:
						w.recover()
					case 6:
						w.write(1)
						w.locked(func() { w.reset = w.last() })
					case 7, 8:
						<-time.After(time.Minute)
					default:
						w.writeFor(time.Duration(r.IntN(120)) * time.Second)
					}
					all := w.ranges(t)
				claims:
					for _, b := range before {
						for _, a := range all {
							if a.History == b.History && a.FirstIndex <= b.FirstIndex && a.LastIndex >= b.LastIndex && !a.From.After(b.From) && !a.To.Before(b.To) {
								continue claims
							}
						}
						t.Fatalf("%s is no longer in %v", b, all)
					}
					before = all
				}
				w.locked(func() { w.failOneIn = 0 })
				<-time.After(maxPause + relistEvery)
				w.wantCurrent(t)
				w.write(3)
				if err := errors.Join(stops[0](false), stops[1](false)); err != nil {
					t.Fatal(err)
				}
				if got := w.ranges(t)[0].LastIndex; got != w.last() {
					t.Errorf("after the stop the store ends at index %d, want %d", got, w.last())
				}
			})
		})
	}
}

func TestRun_KeepsFewFiles(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		stop := w.follow(0)
		defer func() { _ = stop(true) }()
		w.writeFor(2 * time.Hour)
		if n := w.count("log/"); n > 3*mergeCount {
			t.Errorf("%d segments after two hours of writes", n)
		}
		<-time.After(time.Hour)
		if n := w.count("log/"); n > mergeCount+5 {
			t.Errorf("%d segments after an idle hour", n)
		}
		if all := w.wantCurrent(t); len(all) != 1 || all[0].LastIndex != w.last() || w.count("backups/") != 1 {
			t.Errorf("the store covers %v with %d backups", all, w.count("backups/"))
		}
	})
}

func TestRun_CopiesTheLogDuringALongBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.saveTakes = 15 * time.Minute
		stop := w.follow(0)
		defer func() { _ = stop(true) }()
		for range 40 {
			w.writeFor(30 * time.Second)
			w.locked(func() { w.compacted = w.last() - 10 })
		}
		if all := w.wantCurrent(t); len(all) != 1 || w.count("backups/") != 1 {
			t.Errorf("the store covers %v with %d backups", all, w.count("backups/"))
		}
	})
}

func TestRun_SavesAFullBackupWhenOneIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		happens         func(*world)
		ranges, backups int
	}{
		"a restart":  {func(*world) {}, 1, 1},
		"compaction": {func(w *world) { w.compacted = w.last() - 1 }, 2, 2},
		"a recovery": {(*world).recover, 2, 2},
		"a reset":    {func(w *world) { w.reset = w.last() }, 1, 2},
		"age":        {func(*world) { <-time.After(time.Hour) }, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1)
				stop := w.follow(time.Hour)
				w.writeFor(time.Minute)
				_ = stop(true)
				w.writeFor(time.Minute)
				c.happens(w)
				stop = w.follow(time.Hour)
				defer func() { _ = stop(true) }()
				w.writeFor(time.Minute)
				if all := w.wantCurrent(t); len(all) != c.ranges || w.count("backups/") != c.backups {
					t.Errorf("the store covers %v with %d backups, want %d ranges and %d", all, w.count("backups/"), c.ranges, c.backups)
				}
			})
		})
	}
}

func TestRun_PausesBetweenBackupsIfGapsRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		stop := w.follow(0)
		for range 600 {
			w.writeFor(time.Second)
			w.locked(func() { w.compacted = w.last() })
		}
		_ = stop(true)
		if w.saves < 5 || w.saves > 8 {
			t.Errorf("%d full backups in ten minutes", w.saves)
		}
	})
}

func TestRun_EndsIfTheStoreIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, refusal := &process{world: newWorld(1)}, errors.New("another cluster")
		err := Run(t.Context(), Options{Cluster: p, Store: p, Log: func(string) {}, Accept: func(string, []backup.Backup) error { return refusal }})
		if !errors.Is(err, refusal) || len(p.files) > 0 {
			t.Errorf("Run = %v, and it wrote %d files", err, len(p.files))
		}
	})
}

func TestRun_FailsIfItStopsWithNothingToRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{world: newWorld(1)}
		for name, c := range map[string]Cluster{"no member responds": unreachable{p}, "the full backup never ends": stalled{p}} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			err := Run(ctx, Options{Cluster: c, Store: p, Log: func(string) {}, Accept: func(string, []backup.Backup) error { return nil }})
			if cancel(); err == nil {
				t.Errorf("%s: Run reports success", name)
			}
		}
	})
}

type unreachable struct{ Cluster }

func (unreachable) End(context.Context) (api.Snapshot, error) {
	return api.Snapshot{}, errors.New("no endpoint responded")
}

type stalled struct{ Cluster }

func (stalled) Save(ctx context.Context) (backup.Backup, error) {
	<-ctx.Done()
	return backup.Backup{}, ctx.Err()
}

func TestRun_StopsSoonAfterAnotherClusterTakesTheStoreOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{world: newWorld(0)}
		errTaken := errors.New("the store belongs to another cluster")
		accept := func(cluster string, backups []backup.Backup) error {
			if len(backups) > 0 && backups[0].ClusterID != cluster {
				return errTaken
			}
			return nil
		}

		ended := make(chan error, 1)
		go func() { ended <- Run(t.Context(), Options{Cluster: p, Store: p, Log: func(string) {}, Accept: accept}) }()
		p.writeFor(time.Minute)

		other := must(backup.List(t.Context(), p))[0]
		other.ID = strings.Repeat("f", len(other.ID))
		other.ClusterID = "other"
		other.Supersedes = time.Now()
		p.locked(func() { p.files["backups/"+other.ID+".json"] = must(json.Marshal(other)) })

		select {
		case err := <-ended:
			if !errors.Is(err, errTaken) {
				t.Errorf("the follower has stopped with %v", err)
			}
		case <-time.After(20 * time.Second):
			t.Error("the follower is still writing to the store")
		}
	})
}
