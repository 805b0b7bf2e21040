package restore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/testenv"
)

// The source knows when each write was really made. Whatever has happened to its clocks and its store, a target gives exactly the
// writes up to it or is refused, in the store itself and in a copy of what the target needs.
func TestTarget_IsExactOrRefused(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	outcomes := map[string]int{}
	for seed := range uint64(16) {
		s := newSource(t, seed)
		s.writes(1)
		s.save()
		for range 24 {
			s.misfortune()
		}
		s.follow(s.followed)
		targets := []archive.Target{{Latest: true}, {Index: 2 + s.rand.Uint64N(s.last()-1)}}
		for range 12 { // near a write, where a wrong time matters most
			near := s.past[2+s.rand.Uint64N(s.last()-1)].stamp
			targets = append(targets, archive.Target{Moment: near.Add(time.Duration(s.rand.IntN(3000)-1000) * time.Millisecond)})
		}
		for _, target := range targets {
			want := max(target.Index, s.lastWrite(target.Moment))
			if target.Latest {
				want = s.last()
			}
			b, err := restore.OpenIn(t.Context(), s.store, target)
			outcomes[outcomeOf(err)]++
			if err == nil && b.Upto != want {
				t.Errorf("seed %d: @%s is index %d, want %d", seed, target, b.Upto, want)
			}
			copied, errCopy := s.copyOf(target)
			if (errCopy == nil) != (err == nil) || errCopy == nil && copied.Upto != want {
				t.Errorf("seed %d: @%s is index %d (%v) in the store, and %+v (%v) in a copy", seed, target, want, err, copied, errCopy)
			}
		}
	}
	for _, outcome := range []string{"exact", "doubt", "gap", "twice"} {
		if outcomes[outcome] == 0 || outcomes["exact"] < 40 || len(outcomes) > 4 {
			t.Fatalf("the outcomes are %v", outcomes)
		}
	}
}

func outcomeOf(err error) string {
	uncovered, isUncovered := errors.AsType[*archive.UncoveredError](err)
	switch _, isDoubt := errors.AsType[*archive.DoubtError](err); {
	case err == nil:
		return "exact"
	case isDoubt:
		return "doubt"
	case isUncovered && uncovered.Twice:
		return "twice"
	case isUncovered:
		return "gap"
	}
	return err.Error()
}

// misfortune makes a few writes, and then one thing happens to the cluster or to its store.
func (s *source) misfortune() {
	s.writes(1 + s.rand.IntN(3))
	switch n := s.rand.IntN(40); {
	case n < 3: // an outage, after which the time of the log is behind
		outage := time.Duration(1+s.rand.IntN(20)) * time.Second
		s.now, s.off = s.now.Add(outage), min(s.off, 0)-outage
	case n < 5:
		s.off = time.Duration(1+s.rand.IntN(4)) * time.Second
	case n < 18: // the clocks agree
		s.off = 0
	case n < 23:
		s.save()
	case n < 24: // a segment is lost, and it is not the last one, of which no store can know
		lost := s.follow(s.followed)
		s.must(os.Remove(filepath.Join(s.store.Path, lost.Name())))
		s.writes(1)
		s.follow(s.followed)
	case n < 25:
		_, err := archive.Prune(s.t.Context(), s.store, archive.Policy{Keep: 2}, s.now, false, nil)
		s.must(err)
	case n < 27 && s.off == 0: // a restored copy of the cluster is followed into the same store for a while
		followed := s.followed
		s.history = fmt.Sprintf("%016x", s.last())
		b := s.save()
		s.writes(3)
		s.follow(b.Index)
		s.history, s.followed = "", followed
		s.writes(1)
		s.save() // A follower takes its store back with a full backup.
	default:
		s.follow(s.followed)
	}
}

// copyOf copies what a target needs to another store, as a restore from a bucket does, and opens the target there.
func (s *source) copyOf(target archive.Target) (*restore.Backup, error) {
	ctx, to := s.t.Context(), backup.Dir{Path: s.t.TempDir()}
	l, err := archive.Locate(ctx, s.store, target)
	if err != nil {
		return nil, err
	}
	_, err = backup.Copy(ctx, to, s.store, l.Backup, func(backup.Progress) {})
	s.must(err)
	_, err = archive.CopyLog(ctx, to, s.store, l.Plan, target, func(string) {}, nil)
	s.must(err)
	return restore.OpenIn(ctx, to, target)
}

func TestStamp_HasTheTimeAndTheGreatestDoubt(t *testing.T) {
	t.Parallel()
	var clock ident.Clock
	for i, doubt := range []ident.Doubt{ident.Exact, ident.MayBeLater, ident.MayDiffer, ident.MayBeLater | ident.MayDiffer} {
		at := sourceEpoch.Add(time.Duration(i) * time.Millisecond)
		clock.Next(at) // the counter is not 0
		stamp := clock.NextInDoubt(at, doubt)
		got, how, ok := archive.Entry{Data: command.EncodeWrites(stamp, nil)}.Stamp()
		if !ok || !got.Equal(at) || how != min(doubt, ident.MayDiffer) || stamp.InDoubt() != (doubt != ident.Exact) {
			t.Errorf("the stamp %v with the doubt %d is read as %v, %d, %t", stamp, doubt, got, how, ok)
		}
	}
}
