package restore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/testenv"
)

func TestMoment_RandomLogsAreRestoredAsTheyWere(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := newSource(t, seed)
			s.save()
			for range 16 {
				s.writes(s.rand.IntN(8))
				switch n := s.rand.IntN(12); {
				case n < 3:
					s.upkeep()
				case n < 5 && s.placement.Version == 0:
					s.shard()
				case n < 5:
					s.reset(1+s.rand.IntN(sourceShards), 1+s.rand.Uint64N(s.last()))
				case n < 7:
					s.save()
				default:
					s.follow(s.followed - s.rand.Uint64N(min(s.followed, 4))) // some overlap
				}
			}
			s.follow(s.followed)
			for range 3 {
				index := 1 + s.rand.Uint64N(s.last())
				s.restores(archive.Target{Index: index}.String(), index, 1+2*s.rand.IntN(2))
				moment := sourceEpoch.Add(time.Duration(s.rand.Int64N(int64(s.now.Sub(sourceEpoch)))))
				b := s.open(moment.Format(time.RFC3339Nano))
				if want := s.lastWrite(moment); b.Upto != max(want, b.Index) {
					t.Fatalf("%s is index %d, want %d, or the backup's %d", moment, b.Upto, want, b.Index)
				}
				s.compare(b, 1)
			}
			s.restores("latest", s.last(), 1)
		})
	}
}

func TestMoment_ShardsThatBeginAfterTheBackupAreMadeFromTheLog(t *testing.T) {
	t.Parallel()
	s := newSource(t, 1)
	s.writes(5)
	s.save()
	s.writes(5)
	s.shard()
	s.upkeep()
	s.writes(40)
	s.follow(1)
	s.restores("latest", s.last(), 3)
}

func TestMoment_AResetIsRepeated(t *testing.T) {
	t.Parallel()
	// The reset keeps the writes after an index between the two backups. The store has the log from that index on, or not.
	for _, c := range []struct {
		name                 string
		earlier, log, isKept bool
	}{
		{name: "from the log before the backup", log: true},
		{name: "from an earlier backup", earlier: true, log: true},
		{name: "with all writes if the store does not reach back", isKept: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSource(t, 2)
			s.shard()
			s.writes(30)
			if c.earlier {
				s.save()
				s.machine.LogFirst = s.last // so the next backup has no void records
			}
			from := s.last()
			s.writes(30)
			if s.save(); !c.log {
				s.followed = s.last()
			}
			s.writes(10)
			before := s.last()
			s.reset(1, from)
			s.follow(s.followed)
			if s.past[before].shards[0] == s.past[s.last()].shards[0] {
				t.Fatal("the reset dropped nothing")
			}
			if c.isKept {
				s.past[s.last()].shards[0] = s.past[before].shards[0]
			}
			s.restores("latest", s.last(), 1)
			if warned := strings.Contains(s.logged.String(), "with the earlier writes too"); warned != c.isKept {
				t.Errorf("warned: %t\n%s", warned, &s.logged)
			}
			if fellBack := strings.Contains(s.logged.String(), "trying an earlier full backup"); fellBack != c.earlier {
				t.Errorf("used an earlier backup: %t\n%s", fellBack, &s.logged)
			}
			s.restores(fmt.Sprint("index=", before), before, 1)
		})
	}
}

// threeSegments returns a source with a backup and three segments of ten writes.
func threeSegments(t *testing.T) (*source, []archive.Segment) {
	s := newSource(t, 3)
	s.save()
	var all []archive.Segment
	for range 3 {
		s.writes(10)
		all = append(all, s.follow(s.followed))
	}
	return s, all
}

func (s *source) damage(name string) {
	path := filepath.Join(s.store.Path, name)
	raw, err := os.ReadFile(path)
	s.must(err)
	raw[len(raw)/2] ^= 1
	s.must(os.WriteFile(path, raw, 0o600))
}

func (s *source) refuses(target string, want ...string) {
	s.t.Helper()
	_, err := restore.Open(s.t.Context(), s.store.Path+"@"+target)
	for _, text := range want {
		if err == nil || !strings.Contains(err.Error(), text) {
			s.t.Errorf("@%s: %v, want %q", target, err, text)
		}
	}
}

func TestMoment_IncludesTheWriteWithItsOwnStamp(t *testing.T) {
	t.Parallel()
	s, _ := threeSegments(t)
	stamp := s.past[15].stamp
	s.restores(stamp.Format(time.RFC3339Nano), 15, 1)
	s.restores(stamp.Add(-time.Microsecond).In(time.FixedZone("", 3600)).Format(time.RFC3339Nano), 14, 1)
}

func TestMoment_ADamagedOrMissingSegmentIsNamed(t *testing.T) {
	t.Parallel()
	s, segments := threeSegments(t)
	first, second, end := segments[0], segments[1], segments[2]
	targets := []string{"latest", fmt.Sprint("index=", end.Last), end.Until.Format(time.RFC3339Nano), second.Until.Format(time.RFC3339Nano)}
	s.damage(second.Name())
	for _, target := range targets {
		s.refuses(target, second.Name(), "BLAKE3")
	}
	s.restores(first.Until.Format(time.RFC3339Nano), first.Last, 1) // it needs nothing of the damaged one

	s.must(s.store.Remove(t.Context(), second.Name()))
	for _, target := range targets {
		s.refuses(target, fmt.Sprintf("is missing the segment with entries %d to %d", second.After+1, second.Last), fmt.Sprintf("(index 1 to %d)", first.Last))
	}
}

func TestMoment_AStoreMeansItsLatestPoint(t *testing.T) {
	t.Parallel()
	s, segments := threeSegments(t)
	early, err := restore.Open(t.Context(), s.store.Path)
	s.must(err)
	if early.Upto != s.last() {
		t.Fatalf("the restore ends at index %d, want %d", early.Upto, s.last())
	}

	// The restore is repeated after the follower has added an empty segment and a full backup.
	s.now = s.now.Add(time.Minute)
	s.follow(s.followed)
	s.save()
	late, err := restore.Open(t.Context(), s.store.Path)
	s.must(err)
	if early.Point() != late.Point() {
		t.Errorf("the two restores end at the indexes %d and %d", early.Upto, late.Upto)
	}

	s.must(s.store.Remove(t.Context(), "backups/"+late.ID+".json"))
	s.damage(segments[2].Name())
	intact := archive.InHistory(segments[1].Last, early.History).String()
	s.refuses("", "restore @"+intact)
	s.restores(intact, segments[1].Last, 1)
}

func TestMoment_AnOverlappingSegmentReplacesADamagedOne(t *testing.T) {
	t.Parallel()
	s, _ := threeSegments(t)
	merged := s.follow(1)
	s.damage(merged.Name())
	s.restores("latest", s.last(), 1)
	if !strings.Contains(s.logged.String(), merged.Name()) {
		t.Errorf("the log does not name the damaged segment:\n%s", &s.logged)
	}
}

func TestMoment_SegmentsThatWereMergedMeanwhileAreFoundAgain(t *testing.T) {
	t.Parallel()
	s, segments := threeSegments(t)
	b := s.open("latest")
	s.follow(segments[1].After)
	s.must(errors.Join(s.store.Remove(t.Context(), segments[1].Name()), s.store.Remove(t.Context(), segments[2].Name())))
	s.compare(b, 1)
}

// vanishing is a store in which a function runs before each file is opened.
type vanishing struct {
	backup.Store
	before func(name string)
}

func (v vanishing) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	v.before(name)
	return v.Store.Open(ctx, name)
}

func TestMoment_ASegmentMayVanishAfterItWasVerified(t *testing.T) {
	t.Parallel()
	s, segments := threeSegments(t)
	opened := 0
	store := vanishing{s.store, func(name string) {
		if name != segments[1].Name() {
			return
		}
		opened++
		if opened == 2 {
			s.follow(1)
			s.must(s.store.Remove(t.Context(), name))
		}
	}}
	b, err := restore.OpenIn(t.Context(), store, archive.Target{Latest: true})
	s.must(err)
	if s.compare(b, 1); opened != 2 || b.Upto != s.last() {
		t.Errorf("opened %d times, restored to %d of %d", opened, b.Upto, s.last())
	}
}

func TestMoment_AnEarlierBackupReplacesADamagedOne(t *testing.T) {
	t.Parallel()
	s, _ := threeSegments(t)
	newest := s.save()
	s.writes(5)
	s.follow(s.followed)
	for _, f := range newest.Files {
		if strings.HasPrefix(f.Name, "MANIFEST") {
			s.damage(filepath.Join("objects", f.Sum[:2], f.Sum))
		}
	}
	s.restores("latest", s.last(), 1)
	if !strings.Contains(s.logged.String(), "trying an earlier full backup") {
		t.Errorf("the damage was not reported:\n%s", &s.logged)
	}
	_, err := s.open(newest.ID).Create(t.Context(), options(vfs.NewMem(), "/state"), genesisOf(1), "/shards")
	if _, ok := errors.AsType[*backup.DamagedError](err); !ok {
		t.Errorf("the backup that was named: %v, want its damage", err)
	}
}

func TestMoment_WhatIsNotCoveredIsRefusedWithTheRanges(t *testing.T) {
	t.Parallel()
	s, _ := threeSegments(t)
	for _, target := range []string{"2020-01-01T00:00:00Z", s.now.Add(time.Millisecond).Format(time.RFC3339Nano), "index=32", "99999999999"} {
		s.refuses(target, "the store covers", "(index 1 to 31)")
	}
	s.refuses("14:02", "a timestamp with a time zone")
}

func TestMoment_ANumberIsAnIndexUnlessAnIDBeginsWithIt(t *testing.T) {
	t.Parallel()
	s := newSource(t, 4)
	s.ids = []string{"12", "131", "132"}
	for range s.ids {
		s.save()
	}
	s.writes(20)
	s.follow(1)
	for number, want := range map[string]uint64{"12": 1, "14": 14} {
		if got := s.open(number).Upto; got != want {
			t.Errorf("@%s is index %d, want %d", number, got, want)
		}
	}
	s.refuses("13", "matches several backups")
}

func TestMoment_OnlyLatestMovesWithTheLog(t *testing.T) {
	t.Parallel()
	s, segments := threeSegments(t)
	moment := segments[2].Until.Format(time.RFC3339Nano)
	point := func(target string) uint64 { return s.open(target).Upto }
	early, latest := point(moment), point("latest")
	s.upkeep() // entries without a stamp
	s.follow(s.followed)
	s.writes(1)
	s.follow(s.followed)
	if point(moment) != early || point(fmt.Sprint("index=", segments[2].Last)) != early {
		t.Error("a member that finds more of the log resolves the moment differently")
	}
	if point("latest") == latest {
		t.Error("latest does not include the new writes")
	}
}

func TestMoment_APlainRestoreIncludesTheLog(t *testing.T) {
	t.Parallel()
	s, _ := threeSegments(t)
	s.restores("", 31, 1)
	s.restores(s.open("").ID, 1, 1)
	s.save()
	s.follow(s.followed)
	s.logged.Reset()
	s.restores("", 31, 1)
	last := s.past[31].stamp.Format(time.RFC3339Nano)
	if text := s.logged.String(); strings.Contains(text, "WARN") || !strings.Contains(text, "index=31 last_write="+last) {
		t.Errorf("want no warning, and index 31 at %s:\n%s", last, text)
	}
}

func TestMoment_SegmentsLargerThanABatchAreRestored(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	s := newSource(t, 5)
	s.shard()
	s.save()
	s.padding = strings.Repeat(" ", 30_000)
	s.writes(250)
	if x := s.follow(1); x.Bytes < 3<<20 {
		t.Fatalf("the segment has only %d bytes", x.Bytes)
	}
	s.restores("index=200", 200, 1)
}

func (s *source) open(target string) *restore.Backup {
	s.t.Helper()
	b, err := restore.Open(s.t.Context(), strings.TrimSuffix(s.store.Path+"@"+target, "@"))
	s.must(err)
	b.Announce(loggerTo(&s.logged))
	return b
}

func loggerTo(b *bytes.Buffer) *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

// restores checks that a target is an index, and that a cluster of so many members begins as the source was then.
func (s *source) restores(target string, index uint64, members int) {
	s.t.Helper()
	b := s.open(target)
	if b.Upto != index {
		s.t.Fatalf("@%s is index %d, want %d", target, b.Upto, index)
	}
	s.compare(b, members)
}

// lastWrite returns the index of the last write up to a moment; 1: there is none.
func (s *source) lastWrite(moment time.Time) uint64 {
	for index := s.last(); index > 1; index-- {
		if stamp := s.past[index].stamp; !stamp.IsZero() && !stamp.After(moment) {
			return index
		}
	}
	return 1
}
