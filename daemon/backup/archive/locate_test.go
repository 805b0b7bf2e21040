package archive

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/backup"
)

func locateText(t *testing.T, store backup.Store, place string) (Location, error) {
	t.Helper()
	_, target, err := Split(place)
	if err != nil {
		t.Fatal(err)
	}
	return Locate(t.Context(), store, target)
}

func TestLocate_AStoreMeansTheEndOfItsLog(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	for _, place := range []string{"store", "me@store@", "store@latest"} {
		if l, err := locateText(t, store, place); err != nil || l.Backup.Index != 7 || l.Range.LastIndex != 9 {
			t.Errorf("%s is the backup at %d and the log up to %d, want 7 and 9: %v", place, l.Backup.Index, l.Range.LastIndex, err)
		}
	}
}

func TestLocate_AStoreWithoutALogMeansItsNewestBackup(t *testing.T) {
	t.Parallel()
	for _, history := range []string{history, ""} { // The backups of 0.1.0 have no history.
		store := process{memory: newMemory()}
		_, err := locateText(t, store, "store")
		if _, isEmpty := errors.AsType[*backup.NotFoundError](err); !isEmpty {
			t.Errorf("an empty store: %v", err)
		}

		for _, index := range []int{1, 5, 3} {
			if _, err := save(t.Context(), store, history, index); err != nil {
				t.Fatal(err)
			}
		}
		if l, err := locateText(t, store, "store"); err != nil || l.Backup.Index != 5 {
			t.Errorf("history %q: found the backup at %d, want 5: %v", history, l.Backup.Index, err)
		}
	}
}

func TestLocate_NamesATargetThatWorks(t *testing.T) {
	t.Parallel()
	description := "backups/" + strings.Repeat("0", 32) + ".json"
	for name, c := range map[string]struct {
		spoil func(files map[string][]byte)
		last  uint64
	}{
		"a gap after the backup": {func(files map[string][]byte) { delete(files, segmentAfter(7)) }, 7},
		"a corrupt description":  {func(files map[string][]byte) { files[description] = []byte("{") }, 9},
		"the same without a log": {func(files map[string][]byte) {
			files[description] = []byte("{")
			for index := range 9 {
				delete(files, segmentAfter(index))
			}
		}, 7},
	} {
		store := fourBackups(t)
		c.spoil(store.data)
		_, err := locateText(t, store, "store")
		if err == nil {
			t.Errorf("%s: the store was accepted", name)
			continue
		}

		_, advice, _ := strings.Cut(err.Error(), "restore @")
		target, _, _ := strings.Cut(advice, " ")
		l, locateErr := locateText(t, store, "store@"+target)
		if reached := l.Includes(l.Target); locateErr != nil || reached != c.last {
			t.Errorf("%s: the advice in %q leads to index %d, want %d: %v", name, err, reached, c.last, locateErr)
		}
	}
}

// After a recovery that lost shards, the follower archives the new history's log, but cannot save a backup of it.
func TestLocate_ExplainsALogWithoutAFullBackup(t *testing.T) {
	t.Parallel()
	store := fourBackups(t)
	if err := put(t.Context(), store, "eeeeeeeeeeeeeeee", 20, 21); err != nil {
		t.Fatal(err)
	}

	_, err := locateText(t, store, "store@latest")
	for _, want := range []string{"history eeeeeeee", "no complete full backup", "restore @index=9"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q in it", err, want)
		}
	}
}
