package backup

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPolicies_TheLastSavedAreCurrent(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}

	// A cluster that takes the store over can have a lower revision.
	for _, revision := range []uint64{9, 9, 2, 9, 3} {
		if err := SavePolicies(t.Context(), store, Policies{BackupPolicies: api.BackupPolicies{Revision: revision}}); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadPolicies(t.Context(), store); err != nil || got.Revision != revision {
			t.Errorf("the store has revision %d, %v; want %d", got.Revision, err, revision)
		}
	}

	if files, err := store.List(t.Context(), PoliciesDirectory+"/"); err != nil || len(files) != 4 {
		t.Errorf("the store has %v, %v; want one file for each of the 4 changes", files, err)
	}
}

func TestPolicies_CorruptOnesAreReportedAndReplaced(t *testing.T) {
	t.Parallel()
	store := Dir{Path: t.TempDir()}
	p := Policies{BackupPolicies: api.BackupPolicies{Revision: 1}}
	if err := SavePolicies(t.Context(), store, p); err != nil {
		t.Fatal(err)
	}
	current, err := currentPoliciesFile(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	mustPut(t, store, current.Name, `{"revision":7}`)

	_, err = ReadPolicies(t.Context(), store)
	if _, isCorrupt := errors.AsType[*DamagedError](err); !isCorrupt {
		t.Errorf("reading the corrupt file returned %v", err)
	}

	warned := false
	if err := CopyPolicies(t.Context(), Dir{Path: t.TempDir()}, store, func(string) { warned = true }); err != nil || !warned {
		t.Errorf("the copy returned %v, and warned is %t; want only a warning", err, warned)
	}

	if err := SavePolicies(t.Context(), store, p); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadPolicies(t.Context(), store); err != nil || got.Revision != 1 {
		t.Errorf("after another save, the store has revision %d, %v; want 1", got.Revision, err)
	}
}
