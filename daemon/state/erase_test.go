package state_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/state"
)

// storedKeys returns the decoded keys of all tables, with tombstones and the keys that these hide.
func storedKeys(t *testing.T, fs vfs.FS) (keys []string) {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		r, err := sstable.NewMemReader(content(t, fs, fs.PathJoin(dir, name)), sstable.ReaderOptions{})
		if err != nil {
			t.Fatal(err)
		}
		it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
		if err != nil {
			t.Fatal(err)
		}
		for kv := it.First(); kv != nil; kv = it.Next() {
			keys = append(keys, string(kv.K.UserKey))
		}
		if err := errors.Join(it.Close(), r.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// traces returns the files that have text, and the decoded keys that have it.
func traces(t *testing.T, fs vfs.FS, text string) (found []string) {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if bytes.Contains(content(t, fs, fs.PathJoin(dir, name)), []byte(text)) {
			found = append(found, name)
		}
	}
	for _, key := range storedKeys(t, fs) {
		if strings.Contains(key, text) {
			found = append(found, key)
		}
	}
	return found
}

func TestCompactVacated_LeavesNoTraceInAnyFile(t *testing.T) {
	t.Parallel()
	for _, history := range []string{
		"set delete",
		"set flush delete",
		"set flush reclaim delete restart",
		"set flush reclaim view delete reclaim erase",
		"set flush reclaim delete others",
	} {
		t.Run(history, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { testErasure(t, strings.Fields(history)) })
		})
	}
}

func testErasure(t *testing.T, history []string) {
	fs := vfs.NewMem()
	s := mustCreate(t, fs)
	defer func() { _ = s.Close() }()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	index := uint64(1)
	change := func(do func(*state.Batch)) {
		b := s.NewBatch()
		do(b)
		index++
		must(errors.Join(b.Commit(at(index)), b.Close()))
	}
	erase := func(b *state.Batch, key []byte) {
		b.Delete(key)
		b.Vacate(key, append(bytes.Clone(key), 0))
	}
	gone := []byte("\x09zoe@mail.example") // It is the last key of its file, so the manifest has it.
	var view *state.View
	for _, step := range history {
		switch step {
		case "set":
			change(func(b *state.Batch) {
				for n := range 100 { // With so many keys, Pebble does not rewrite a file for a single tombstone.
					b.Set(fmt.Appendf(nil, "\x09stays%d", n), []byte{1})
				}
				b.Set(gone, []byte{1})
				b.Delete([]byte("\x09none"))
			})
		case "delete":
			change(func(b *state.Batch) { erase(b, gone) })
		case "others":
			change(func(b *state.Batch) {
				for n := range 5000 {
					erase(b, fmt.Appendf(nil, "\x08%d", n))
				}
			})
		case "flush":
			_, err := s.Flush()
			must(err)
		case "reclaim":
			must(s.Reclaim(t.Context()))
		case "restart":
			must(s.Close())
			var err error
			s, err = state.Open(state.Options{FS: fs, Dir: dir})
			must(err)
		case "view":
			view = s.NewView()
		case "erase":
			must(s.CompactVacated(t.Context()))
			if _, ok, err := view.Get(gone); !ok || err != nil || s.Erasures() != 1 {
				t.Errorf("an earlier view finds the key: %t, %v, after %d erasures; want true after one", ok, err, s.Erasures())
			}
			must(view.Close())
		}
	}
	for range 2 {
		must(s.CompactVacated(t.Context()))
	}
	synctest.Wait() // Pebble removes files in the background.
	if found := traces(t, fs, "zoe@"); found != nil || s.Erasures() != 1 {
		t.Errorf("after %d erasures the key is in %q, want one erasure and no trace", s.Erasures(), found)
	}
	must(s.Close())
	s, err := state.Open(state.Options{FS: fs, Dir: dir})
	must(err)
	must(s.CompactVacated(t.Context()))
	if _, ok, err := s.Get([]byte("\x09stays7")); !ok || err != nil || s.Erasures() != 0 {
		t.Errorf("after a restart another key exists: %t, %v, and %d erasures were left; want true and none", ok, err, s.Erasures())
	}
}
