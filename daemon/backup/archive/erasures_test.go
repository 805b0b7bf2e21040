package archive_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// erasureStore has two histories without any backups. Each has five daily complete sets, and one deletion per day.
func erasureStore(t *testing.T, now time.Time) (store backup.Dir, all entity.Erasures) {
	t.Helper()
	store = backup.Dir{Path: t.TempDir()}
	for h, history := range []string{"aaaaaaaa", "bbbbbbbb"} {
		var set entity.Erasures
		for day := range 5 {
			set = entity.MergeErasures(set, []entity.Erasure{{User: entity.User{byte(h), byte(day)}, Deletion: entity.Deletion{Stamp: 1}}})
			covers := archive.Segment{History: history, Last: uint64(day + 1), Until: now.AddDate(0, 0, day-10)}
			if err := archive.PutErasures(t.Context(), store, covers, set); err != nil {
				t.Fatal(err)
			}
		}
		all = entity.MergeErasures(all, set)
	}
	return store, all
}

func erasureFiles(t *testing.T, store backup.Dir) []archive.Segment {
	t.Helper()
	files, err := archive.ListErasures(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func storedErasures(t *testing.T, store backup.Dir) archive.StoredErasures {
	t.Helper()
	stored, err := archive.ReadErasures(t.Context(), store, archive.Scope{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func corruptErasures(t *testing.T, store backup.Dir, f archive.Segment) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(store.Path, f.Name()), make([]byte, f.Bytes), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestPrune_KeepsEveryTombstone(t *testing.T) {
	t.Parallel()
	now := time.Now()
	store, all := erasureStore(t, now)

	if _, err := archive.Prune(t.Context(), store, archive.Policy{Keep: 1}, now, false, nil); err != nil {
		t.Fatal(err)
	}
	if got := storedErasures(t, store).Users; !slices.Equal(got, all) || len(erasureFiles(t, store)) != 4 {
		t.Errorf("%d files are left, with %d of %d deletions; want two for each history", len(erasureFiles(t, store)), len(got), len(all))
	}
}

func TestErasures_SurviveCorruptFiles(t *testing.T) {
	t.Parallel()
	now := time.Now()
	store, all := erasureStore(t, now)
	for _, f := range erasureFiles(t, store)[8:] {
		corruptErasures(t, store, f)
	}

	if _, err := archive.Prune(t.Context(), store, archive.Policy{Keep: 1}, now, false, nil); err != nil {
		t.Fatal(err)
	}
	stored := storedErasures(t, store)
	if !slices.Equal(stored.Users, all[:8]) || len(stored.Unread) != 2 {
		t.Errorf("found %d deletions and the errors %v; want the 8 in intact files, and two errors", len(stored.Users), stored.Unread)
	}

	if damaged, err := archive.VerifyErasures(t.Context(), store); err != nil || len(damaged) != 2 {
		t.Errorf("verification found %v, %v; want two files", damaged, err)
	}

	copied := backup.Dir{Path: t.TempDir()}
	unread, err := archive.CopyErasures(t.Context(), copied, store, archive.Scope{}, nil)
	if got := storedErasures(t, copied).Users; err != nil || len(unread) != 2 || !slices.Equal(got, all[:8]) {
		t.Errorf("the copy has %d deletions; unread: %v; error: %v", len(got), unread, err)
	}
}

// The follower reads tombstones a moment after the log, so its file can have some that a later index has left.
func TestErasures_KeepAFileThatWasWrittenAfterTheCompleteSet(t *testing.T) {
	t.Parallel()
	now := time.Now()
	store, all := erasureStore(t, now)
	late := entity.Erasures{{User: entity.User{9}, Deletion: entity.Deletion{Stamp: 2}}}
	if err := archive.PutErasures(t.Context(), store, archive.Segment{History: "aaaaaaaa", After: 1, Last: 2, Until: now}, late); err != nil {
		t.Fatal(err)
	}

	if _, err := archive.Prune(t.Context(), store, archive.Policy{Keep: 1}, now, false, nil); err != nil {
		t.Fatal(err)
	}
	if got := storedErasures(t, store).Users; !slices.Equal(got, entity.MergeErasures(all, late)) {
		t.Errorf("the store has %d deletions, want %d", len(got), len(all)+1)
	}
}
