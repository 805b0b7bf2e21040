package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func at(tick int) time.Time { return epoch.Add(time.Duration(tick) * time.Minute) }

const ticks = 24

// world is a store of two histories, the second of which begins when the first ends and repeats its indexes.
type world struct {
	backups  []backup.Backup
	segments []Segment
}

func drawWorld(t *rapid.T) (w world) {
	for h, history := range []string{"bbbbbbbb", "aaaaaaaa"} {
		index := []uint64{1} // at each tick
		for range ticks/2 - 1 {
			index = append(index, index[len(index)-1]+rapid.Uint64Range(0, 2).Draw(t, "entries"))
		}
		tick := rapid.IntRange(0, len(index)-1)
		for _, i := range rapid.SliceOfNDistinct(tick, 0, 4, rapid.ID).Draw(t, "backups") {
			now := at(h*ticks/2 + i)
			w.backups = append(w.backups, backup.Backup{TakenAt: now, Snapshot: api.Snapshot{ID: fmt.Sprint(history, i), History: history, Index: index[i], Until: now}})
		}
		for _, i := range rapid.SliceOfN(tick, 0, 10).Draw(t, "segments") {
			j := min(i+rapid.IntRange(0, 4).Draw(t, "length"), len(index)-1)
			w.segments = append(w.segments, Segment{History: history, After: index[i], Last: index[j], Until: at(h*ticks/2 + j)})
		}
	}
	slices.SortFunc(w.backups, func(a, b backup.Backup) int { return b.TakenAt.Compare(a.TakenAt) })
	slices.SortFunc(w.segments, compare)
	w.segments = slices.Compact(w.segments)
	return w
}

// reach is the model: it applies any segment that fits, in any order, until nothing changes.
func reach(b backup.Backup, segments []Segment) (index uint64, until time.Time) {
	index, until = b.Index, b.Until
	for range segments {
		for _, s := range segments {
			if s.History == b.History && s.After <= index && s.Last >= index {
				index, until = s.Last, later(until, s.Until)
			}
		}
	}
	return index, until
}

// leads reports whether the model gets from b to the target with at least one segment.
func leads(b backup.Backup, segments []Segment, t Target) bool {
	index, until := reach(b, segments)
	if index == b.Index && until.Equal(b.Until) {
		return false
	}
	if t.Index > 0 {
		return b.Index <= t.Index && t.Index <= index
	}
	return !t.Moment.Before(b.Until) && !t.Moment.After(until)
}

func moments() (all []Target) {
	for i := -1; i <= ticks; i++ {
		all = append(all, Target{Moment: at(i)}, Target{Moment: at(i).Add(30 * time.Second)})
	}
	return all
}

func covered(ranges []Range, t Target) bool {
	return slices.ContainsFunc(ranges, func(r Range) bool { return r.covers(t) })
}

func TestRangesAndChoose_AgreeWithAModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		ranges, targets := Ranges(w.backups, w.segments), moments()
		for i := range uint64(ticks) {
			targets = append(targets, Target{Index: i + 1})
		}
		for _, target := range targets {
			inLog := func(b backup.Backup) bool { return leads(b, w.segments, target) }
			if got, want := covered(ranges, target), slices.ContainsFunc(w.backups, inLog); got != want {
				t.Fatalf("%v covers %s: %t, want %t", ranges, target, got, want)
			}
			want := slices.IndexFunc(w.backups, func(b backup.Backup) bool { return inLog(b) || b.Index == target.Index })
			p, err := Choose(w.backups, w.segments, target)
			if want < 0 {
				if e, ok := errors.AsType[*UncoveredError](err); !ok || !slices.Equal(e.Ranges, ranges) {
					t.Fatalf("Choose(%s) = %v, want the ranges %v", target, err, ranges)
				}
				continue
			}
			if err != nil || p.Backup.ID != w.backups[want].ID {
				t.Fatalf("Choose(%s) = %s, %v, want %s", target, p.Backup.ID, err, w.backups[want].ID)
			}
			index := p.Backup.Index
			for _, s := range p.Segments {
				if s.History != p.Backup.History || s.After > index || s.Last < index {
					t.Fatalf("Choose(%s): %+v does not continue index %d", target, s, index)
				}
				index = s.Last
			}
			if short := p.To(target); p.Backup.Index != target.Index && !leads(p.Backup, short.Segments, target) {
				t.Fatalf("%+v does not lead to %s", short, target)
			}
		}
		latest, err := Choose(w.backups, w.segments, Target{Latest: true})
		for _, b := range w.backups {
			if _, until := reach(b, w.segments); err != nil || until.After(latest.Range.To) {
				t.Fatalf("the latest is %v, %v, but %s reaches %s", latest.Range, err, b.ID, until)
			}
		}
	})
}

func TestRetention_KeepsThePeriodAndReportsWhatIsLost(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		lacking := rapid.IntRange(0, 2*ticks).Draw(t, "the tick of a backup that lacks files")
		complete := func(b backup.Backup) bool { return !b.TakenAt.Equal(at(lacking)) }
		completeOnes := func(all []backup.Backup) []backup.Backup {
			return slices.DeleteFunc(slices.Clone(all), func(b backup.Backup) bool { return !complete(b) })
		}
		since := at(rapid.IntRange(0, ticks).Draw(t, "since"))
		p := NewPruner(nil, Policy{Within: time.Hour}, since.Add(time.Hour), nil)
		r := &retention{Pruner: p, counts: p.audit.mayBeIntact, segments: w.segments}
		old, files := r.Decide(backup.Catalog{Backups: w.backups}, w.backups[min(1, len(w.backups)):], complete)
		kept := backup.Without(w.backups, old)
		left := slices.DeleteFunc(slices.Clone(w.segments), func(s Segment) bool {
			return slices.ContainsFunc(files, func(e backup.Entry) bool { return e.Name == s.Name() })
		})
		for _, target := range moments() {
			was, is := covered(Ranges(completeOnes(w.backups), w.segments), target), covered(Ranges(completeOnes(kept), left), target)
			if covered(r.out.Ranges, target) != is || covered(r.out.Lost, target) != (was && !is) {
				t.Fatalf("%s was covered: %t, and is: %t, but the report is %+v", target, was, is, r.out)
			}
			restores := func(all []backup.Backup, segments []Segment) bool {
				return slices.ContainsFunc(all, func(b backup.Backup) bool { return complete(b) && leads(b, segments, target) })
			}
			if !target.Moment.Before(since) && restores(w.backups, w.segments) && !restores(kept, left) {
				t.Fatalf("%s is lost, although it is after %s", target, since)
			}
		}
	})
}

func TestSpoils_NamesTheMomentsThatNeedTheSegment(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		for _, s := range w.segments {
			spoiled := spoils(w.backups, w.segments, s)
			for _, target := range moments() {
				p, err := Choose(w.backups, w.segments, target)
				i := slices.Index(p.Segments, s)
				want := err == nil && i >= 0
				if want {
					_, until := reach(p.Backup, p.Segments[:i])
					want = target.Moment.After(until)
				}
				// A moment at which the sound log ends is named too if the segment has entries with that time.
				if got := covered(spoiled, target); want && !got || got && i < 0 && target.Moment.Second() != 0 {
					t.Fatalf("%+v spoils %v; want %s: %t", s, spoiled, target, want)
				}
			}
		}
	})
}

func TestChoose_Latest(t *testing.T) {
	t.Parallel()
	first := backup.Backup{TakenAt: at(1), Snapshot: api.Snapshot{ID: "first", History: "aaaaaaaa", Index: 5, Until: at(1)}}
	log := []Segment{{History: "aaaaaaaa", After: 5, Last: 9, Until: at(2)}}
	older := backup.Backup{TakenAt: at(3), Snapshot: api.Snapshot{ID: "of 0.1.0", Index: 12}}
	if p, err := Choose([]backup.Backup{older, first}, log, Target{Latest: true}); err != nil || p.Backup.ID != older.ID {
		t.Errorf("with a newer backup that has no history: %q, %v", p.Backup.ID, err)
	}
	behind := backup.Backup{TakenAt: at(2), Snapshot: api.Snapshot{ID: "behind", History: "aaaaaaaa", Index: 4, Until: at(2)}}
	if p, err := Choose([]backup.Backup{behind, first}, log, Target{Latest: true}); err != nil || p.Range.LastIndex != 9 {
		t.Errorf("with two plans that end at the same time: %v, %v", p.Range, err)
	}
}

func FuzzParseName(f *testing.F) {
	sum := strings.Repeat("ab", 32)
	f.Add(Segment{History: "0123abcd", After: 3, Last: 9, Until: epoch, Sum: sum}.Name())
	f.Add("log/0123abcd/99999999999999999999-99999999999999999999-0000000000000-" + sum)
	f.Add("log/0123abcd/00000000000000000009-00000000000000000003-0000000000000-" + sum)
	f.Add("log/../.new-1")
	f.Fuzz(func(t *testing.T, name string) {
		if s, ok := parseName(name); ok && (s.Name() != name || s.After > s.Last) {
			t.Errorf("parseName(%q) = %+v, whose name is %q", name, s, s.Name())
		}
	})
}

func FuzzSplit(f *testing.F) {
	for _, place := range []string{"/b", "/a@b/c", "/b@", "/b@7c1f", "/b@latest", "s3://b/p@index=48,121", "/b@index=0", "/b@2026-12-25 14:02:59.5+01:00",
		"/b@2026-12-25T14:02:59", "/b@0000-01-01T00:00:00+01:00", "/b@9999-12-31T23:59:59-01:00"} {
		f.Add(place)
	}
	f.Fuzz(func(t *testing.T, place string) {
		store, target, err := Split(place)
		if err != nil {
			return
		}
		again, same, err := Split(store + "@" + target.String())
		if err != nil || again != store || !strings.HasPrefix(place, store) || same.String() != target.String() || !same.Moment.Equal(target.Moment) {
			t.Errorf("Split(%q) = %q, %s, which is read back as %q, %s, %v", place, store, target, again, same, err)
		}
	})
}

func TestSplit(t *testing.T) {
	t.Parallel()
	for place, want := range map[string]string{
		"/a@b/c":                       "/a@b/c latest",
		"/b@7c1f":                      "/b 7c1f",
		"s3://b/p@index=48,121":        "s3://b/p index=48121",
		"/b@2026-12-25 15:02:59+01:00": "/b 2026-12-25T14:02:59Z",
		"/b@2026-12-25T14:02:59":       "a timestamp with a time zone",
		"/b@index=0":                   "expected a positive integer",
	} {
		store, target, err := Split(place)
		if got := store + " " + target.String(); err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("Split(%q) = %q, %v, want %q", place, got, err, want)
		}
	}
}
