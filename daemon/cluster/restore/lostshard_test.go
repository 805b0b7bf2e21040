package restore_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

func TestLostShard_NamesADamagedDescription(t *testing.T) {
	t.Parallel()
	f, store := newFormer(t), backup.Dir{Path: t.TempDir()}
	b, err := backup.Save(t.Context(), store, f.backup.Snapshot, f, time.Now(), nil)
	f.must(err)
	descriptions, err := filepath.Glob(filepath.Join(store.Path, "*", "*.json"))
	if err != nil || len(descriptions) != 1 {
		t.Fatalf("the descriptions are %v; error %v", descriptions, err)
	}
	f.must(os.WriteFile(descriptions[0], []byte("{"), 0o600))
	_, err = restore.OpenLostShard(t.Context(), store, shard.Loss{Number: 1, Cluster: b.ClusterID})
	if _, damaged := errors.AsType[*backup.DamagedError](err); !damaged || !strings.Contains(err.Error(), filepath.Base(descriptions[0])) {
		t.Errorf("the error is %v, want one that names the damaged file", err)
	}
}

func TestLostShard_IsMadeOnlyFromItsOwnPast(t *testing.T) {
	t.Parallel()
	f, store := newFormer(t), backup.Dir{Path: t.TempDir()}
	b, err := backup.Save(t.Context(), store, f.backup.Snapshot, f, time.Now(), nil)
	f.must(err)
	for refusal, change := range map[string]func(*shard.Loss){
		"":                 func(*shard.Loss) {},
		"is of history 0":  func(l *shard.Loss) { l.History = "1.00000000000000aa" },
		"is cluster other": func(l *shard.Loss) { l.Cluster = "other" },
		"there is a gap":   func(l *shard.Loss) { l.LogAfter.Index++ },
		"is not the one":   func(l *shard.Loss) { l.Placement.Shards[0].First.Index++ },
	} {
		view := f.stores[0].NewView()
		p, err := apply.Placement(view)
		f.must(errors.Join(err, view.Close()))
		loss := shard.Loss{Number: 1, Cluster: b.ClusterID, History: "0", Placement: p, LogAfter: f.stores[0].Position().Applied}
		loss.LogAfter.Index = b.Index
		change(&loss)
		o := options(simfs.New(), "/copy")
		lost, err := restore.OpenLostShard(t.Context(), store, loss)
		if err == nil {
			err = lost.Create(t.Context(), o, "/scratch", func(uint64) {})
		}
		if refusal != "" {
			if _, unfit := errors.AsType[*restore.UnfitError](err); !unfit || !strings.Contains(err.Error(), refusal) {
				t.Errorf("the error is %v, want a refusal with %q", err, refusal)
			}
			continue
		}
		f.must(err)
		f.must(state.Inspect(o.FS, o.Dir, func(v *state.View) error {
			if got, want := v.Position(), f.stores[1].Position(); got.Applied != want.Applied || apply.CopySum(got.Digest) != apply.CopySum(want.Digest) {
				t.Errorf("the copy is at %+v, want %+v", got, want)
			}
			return nil
		}))
	}
}

func TestLostShard_UsesAnEarlierHistoryOnlyUpToItsFork(t *testing.T) {
	t.Parallel()
	s := newSource(t, 4)
	s.history = ident.ClusterID{1}.String()
	s.shard()
	s.writes(10)
	older := s.save()
	s.writes(20)
	newer := s.save()
	s.writes(10)
	s.follow(older.Index)

	first, second := ident.History{Epoch: 1, Nonce: 7}, ident.History{Epoch: 2, Nonce: 8}
	for name, c := range map[string]struct {
		logAfter, fork uint64
		overwritten    uint64 // from this index on, the survivor's log had entries of another term
		compacted      bool   // The first recovery is no longer in the logs.
		want           uint64
		refusal        string
	}{
		"a backup before the fork":         {logAfter: older.Index, fork: newer.Index + 2, want: newer.Index},
		"a backup at the fork":             {logAfter: older.Index, fork: newer.Index, want: newer.Index},
		"a backup beyond the fork":         {logAfter: older.Index - 2, fork: newer.Index - 1, want: older.Index},
		"a segment that spans the fork":    {logAfter: older.Index + 3, fork: older.Index + 5, want: older.Index + 3},
		"logs that begin at the fork":      {logAfter: newer.Index + 2, fork: newer.Index + 2, want: newer.Index + 2},
		"a backup that the survivor lacks": {logAfter: older.Index, fork: s.last(), overwritten: newer.Index, want: older.Index},
		"only backups beyond the fork":     {logAfter: older.Index - 2, fork: older.Index - 1, refusal: "has writes that the recovery"},
		"logs that begin after the fork":   {logAfter: newer.Index + 2, fork: newer.Index, compacted: true, refusal: "do not lead from"},
		"a segment that the survivor lacks": {
			logAfter: newer.Index + 2, fork: s.last(), overwritten: newer.Index + 2, refusal: "does not continue its entry",
		},
	} {
		t.Run(name, func(t *testing.T) {
			loss := shard.Loss{Number: 1, Cluster: older.ClusterID, History: second.String(), Placement: s.placement}
			loss.LogAfter = ident.EntryID{Term: 2, Index: c.logAfter}
			loss.Lineage.Terms = []ident.EntryID{loss.LogAfter}
			if c.overwritten > 0 {
				loss.Lineage.Terms = append(loss.Lineage.Terms, ident.EntryID{Term: 3, Index: c.overwritten})
			}
			loss.Lineage.Forks = []shard.Fork{{Index: c.fork, Next: first}, {Index: s.last() + 100, Next: second}}
			if c.compacted {
				loss.Lineage.Forks = loss.Lineage.Forks[1:]
			}

			o := options(simfs.New(), "/copy")
			lost, err := restore.OpenLostShard(t.Context(), s.store, loss)
			if err == nil {
				err = lost.Create(t.Context(), o, "/scratch", func(uint64) {})
			}
			if c.refusal != "" {
				if _, unfit := errors.AsType[*restore.UnfitError](err); !unfit || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("the error is %v, want a refusal with %q", err, c.refusal)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}

			err = state.Inspect(o.FS, o.Dir, func(v *state.View) error {
				if got := v.Position(); got.Applied.Index != c.want || apply.CopySum(got.Digest) != s.past[c.want].shards[0] {
					t.Errorf("the copy is at %s, want the shard as it was at index %d", got.Applied, c.want)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}
