package backup

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
)

// ownNames gives files whose content is the part of their name after the first dot.
type ownNames struct{}

func (ownNames) Open(_ context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	_, f = PartOf(f)
	return io.NopCloser(strings.NewReader(f.Name)), nil
}

// saveTwoShards saves the backup of one night, of a cluster with two shards. A partial one lacks the first.
func saveTwoShards(t *testing.T, to Store, night int, partial bool) Backup {
	t.Helper()
	part := func(name string) api.Snapshot {
		name = fmt.Sprint(name, night)
		sum := blake3.Sum256([]byte(name))
		f := api.SnapshotFile{Name: name, Bytes: int64(len(name)), Sum: hex.EncodeToString(sum[:])}
		return api.Snapshot{ID: f.Sum[:32], ClusterID: "c", Term: 2, Index: 7, Bytes: f.Bytes, Files: []api.SnapshotFile{f}}
	}
	shards := []api.Snapshot{part("one"), part("two")}
	if partial {
		shards[0] = api.Snapshot{}
	}
	s, err := Join(part("state"), shards, part("log"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := Save(t.Context(), to, s, ownNames{}, time.Date(2026, 12, night, 0, 0, 0, 0, time.UTC), nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestPartial_NeverPassesForAWholeBackup(t *testing.T) {
	t.Parallel()
	ctx, store := t.Context(), Dir{Path: t.TempDir()}
	older := saveTwoShards(t, store, 2, true)
	if b, err := Find(ctx, store, ""); err == nil || !strings.Contains(err.Error(), older.Short()) {
		t.Errorf("the newest of only partial backups is %s, %v", b.ID, err)
	}
	whole, newer := saveTwoShards(t, store, 1, false), saveTwoShards(t, store, 3, true)
	if b, err := Find(ctx, store, ""); err != nil || b.ID != whole.ID {
		t.Errorf("the newest is %s, %v; want %s", b.ID, err, whole.ID)
	}
	if all, err := List(ctx, store); err != nil || len(all) != 1 {
		t.Errorf("List = %d backups, %v; want the whole one", len(all), err)
	}
	if b, err := Find(ctx, store, newer.Short()); err != nil || !slices.Equal(b.MissingShards, []int{1}) || !b.TakenAt.Equal(newer.TakenAt) {
		t.Errorf("by its id, the partial backup is %+v, %v", b, err)
	}

	text, err := readText(ctx, store, descriptionName(newer.ID))
	if err != nil {
		t.Fatal(err)
	}
	var released struct {
		TakenAt time.Time `json:"taken_at"`
	}
	if err := json.Unmarshal(text, &released); err != nil || !released.TakenAt.Before(whole.TakenAt) {
		t.Errorf("version 0.1.0 takes the partial backup for one of %s (%v), and prunes the whole one first", released.TakenAt, err)
	}

	later := time.Now().Add(2 * spareNew)
	if p, err := (&Pruner{Store: store, Keep: 1}).Prune(ctx, later); err != nil || len(p.Backups) != 1 || p.Backups[0].ID != older.ID {
		t.Errorf("Prune = %+v, %v; want only the older partial backup removed", p, err)
	}
	if damaged, err := Verify(ctx, store, []Backup{whole, newer}, func(Progress) {}); err != nil || len(damaged) > 0 {
		t.Errorf("after the prune: %v, %v", damaged, err)
	}
	saveTwoShards(t, store, 4, false)
	if p, err := (&Pruner{Store: store, Keep: 1}).Prune(ctx, later); err != nil || len(p.Backups) != 2 {
		t.Errorf("Prune = %+v, %v; want the new whole backup to replace both", p, err)
	}
}
