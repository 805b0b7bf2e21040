package backup

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"
)

func mustSave(t *testing.T, s Store, id byte, f files, names ...string) Backup {
	t.Helper()
	b, err := Save(t.Context(), s, snapshotOf(id, f, names...), f, day.Add(time.Duration(id)*time.Hour), quiet)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func mustPut(t *testing.T, s Store, name, text string) {
	t.Helper()
	if err := s.Put(t.Context(), name, strings.NewReader(text), int64(len(text))); err != nil {
		t.Fatal(err)
	}
}

func TestSave_RepairsWhatItWouldReuse(t *testing.T) {
	t.Parallel()
	store, f := Dir{Path: t.TempDir()}, files{"1.sst": "one"}
	first := mustSave(t, store, 1, f, "1.sst")
	mustPut(t, store, ObjectName(first.Files[0].Sum), "onE")
	if _, err := Save(t.Context(), store, snapshotOf(2, f, "1.sst"), files{}, day, quiet); err == nil {
		t.Error("a backup was saved with a file that is damaged and cannot be repaired")
	}
	second := mustSave(t, store, 2, f, "1.sst")
	if damaged, err := Verify(t.Context(), store, []Backup{first, second}, quiet); err != nil || len(damaged) > 0 {
		t.Errorf("%+v, %v", damaged, err)
	}
}

// io.ReadFull drops an error that comes with the last bytes, and a bucket accepts an upload once it has them all.
func TestVerifier_WithholdsTheEndOfADamagedFile(t *testing.T) {
	t.Parallel()
	v := verified(strings.NewReader("onE"), snapshotOf(1, files{"1.sst": "one"}, "1.sst").Files[0])
	for range 2 {
		n, err := io.ReadFull(v, make([]byte, 3))
		if _, damaged := errors.AsType[*DamagedError](err); !damaged {
			t.Errorf("%d bytes, %v", n, err)
		}
	}
}

func TestDamagedDescription_SparesTheOthers(t *testing.T) {
	t.Parallel()
	store, f := Dir{Path: t.TempDir()}, files{"1.sst": "one", "2.sst": "two"}
	bad, old, good := mustSave(t, store, 1, f, "1.sst"), mustSave(t, store, 2, f, "2.sst"), mustSave(t, store, 3, f, "2.sst")
	mustPut(t, store, "backups/"+bad.ID+".json", `{"files": [{"blake3": "`+bad.Files[0].Sum)
	if b, err := Find(t.Context(), store, good.Short()); err != nil || b.ID != good.ID {
		t.Errorf("the sound backup: %v", err)
	}
	for _, id := range []string{bad.Short(), ""} { // The damaged one may be the newest.
		_, err := Find(t.Context(), store, id)
		if _, damaged := errors.AsType[*DamagedError](err); !damaged {
			t.Errorf("Find(%q): %v", id, err)
		}
	}
	p, err := (&Pruner{Store: store, Keep: 1}).Prune(t.Context(), time.Now().Add(2*spareNew))
	if err != nil || len(p.Backups) != 1 || p.Backups[0].ID != old.ID || p.Files != 0 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestPrune_RemovesOnlyWhatCommandsWrote(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	mustSave(t, store, 1, files{"1.sst": "one"}, "1.sst")
	stays := map[string]bool{
		"objects/invoices/2025.pdf": true, "objects/ab/" + strings.Repeat("c", 64): true, "objects/ab/.new-idea": true,
		"objects/invoices/.new-1": true, "locks/door": true, "backups/notes.json": true,
		"objects/ab/.new-123": false, "backups/.new-123": false, "locks/.new-123": false,
	}
	for name := range stays {
		mustPut(t, store, name, "text")
	}
	if _, err := (&Pruner{Store: store, Keep: 1}).Prune(t.Context(), time.Now().Add(2*spareNew)); err != nil {
		t.Error(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(store.file(name)); (err == nil) != want {
			t.Errorf("%s should stay: %t; %v", name, want, err)
		}
	}
}

func TestPrune_DoesNotCountABackupThatLacksFiles(t *testing.T) {
	t.Parallel()
	store, f := Dir{Path: t.TempDir()}, files{"1.sst": "one", "2.sst": "two"}
	mustSave(t, store, 1, f, "1.sst")
	if err := store.Remove(t.Context(), ObjectName(mustSave(t, store, 2, f, "2.sst").Files[0].Sum)); err != nil {
		t.Fatal(err)
	}
	if p, err := (&Pruner{Store: store, Keep: 1}).Prune(t.Context(), time.Now()); err != nil || len(p.Backups) > 0 {
		t.Errorf("%d backups were removed, %v", len(p.Backups), err)
	}
}
