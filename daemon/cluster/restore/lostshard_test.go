package restore_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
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
