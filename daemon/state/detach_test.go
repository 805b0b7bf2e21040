package state_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// commitNext commits one batch at the index after that of the store.
func commitNext(t *testing.T, s *state.Store, fill func(*state.Batch)) {
	t.Helper()
	b := s.NewBatch()
	fill(b)
	if err := errors.Join(b.Commit(at(s.Position().Applied.Index+1)), b.Close()); err != nil {
		t.Fatal(err)
	}
}

// eraseNow deletes a key as that of a user, and erases it as a backup does.
func eraseNow(t *testing.T, s *state.Store, key string, deleted time.Time) {
	t.Helper()
	commitNext(t, s, func(b *state.Batch) {
		b.Delete([]byte(key))
		b.Erase([]byte(key), []byte(key+"\x00"), ident.MakeStamp(deleted.UnixMilli()))
	})

	// A call may end early because Pebble has not begun a new manifest yet, or has compactions to do first.
	for range 3 {
		done, err := s.EraseThrough(t.Context(), s.Position().Applied.Index)
		if err != nil {
			t.Fatal(err)
		}
		if done {
			return
		}
		synctest.Wait()
	}
	t.Errorf("the erasure of %q waits: %+v", key, s.Unerased())
}

// expectPairs checks that both a scan and lookups find exactly the pairs want, each as key=value, in the table 0x09.
func expectPairs(t *testing.T, view *state.View, want ...string) {
	t.Helper()
	var scanned, found []string
	err := view.Scan([]byte{9}, []byte{10}, func(key, value []byte) error {
		scanned = append(scanned, fmt.Sprintf("%s=%s", key[1:], value))
		return nil
	})
	for _, name := range []string{"ada", "bob", "later", "zo", "zoe@1", "zoe@2"} {
		value, ok, failed := view.Get([]byte("\x09" + name))
		err = errors.Join(err, failed)
		if ok {
			found = append(found, fmt.Sprintf("%s=%s", name, value))
		}
	}
	if err != nil || !slices.Equal(scanned, want) || !slices.Equal(found, want) {
		t.Errorf("a scan finds %q and lookups find %q, %v; want %q", scanned, found, err, want)
	}
}

func TestEraseThrough_DoesNotWaitForAView(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		s := mustCreate(t, fs)
		commitNext(t, s, func(b *state.Batch) {
			for _, name := range []string{"ada", "bob", "zoe@1", "zoe@2"} {
				b.Set([]byte("\x09"+name), []byte("1"))
			}
		})
		if _, err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		commitNext(t, s, func(b *state.Batch) {
			b.Append([]byte("\x09ada"), []byte("2"))
			b.Delete([]byte("\x09bob"))
		})

		// The first view has layers above its base, and the second one reads only tables.
		views := []*state.View{s.NewView(), s.NewView()}
		views[1].Settle()
		commitNext(t, s, func(b *state.Batch) {
			b.Append([]byte("\x09ada"), []byte("3"))
			b.Set([]byte("\x09later"), []byte("1"))
		})

		var readers sync.WaitGroup
		for _, view := range views {
			readers.Go(func() {
				for range 50 {
					expectPairs(t, view, "ada=12", "zoe@1=1", "zoe@2=1")
				}
			})
		}
		first := time.Unix(1e9, 0)
		eraseNow(t, s, "\x09zoe@1", first)
		eraseNow(t, s, "\x09zoe@2", first.Add(time.Hour))
		readers.Wait()

		backup := vfs.NewMem()
		copyCheckpoint(t, s, fs, backup)
		if found := traces(t, backup, "zoe@"); found != nil {
			t.Errorf("a checkpoint has the erased keys in %q", found)
		}

		for _, view := range views {
			if got, want := s.Unerased(), (state.Unerased{Retained: first}); got != want {
				t.Errorf("beside a view: %+v, want %+v", got, want)
			}
			expectPairs(t, view, "ada=12", "zoe@1=1", "zoe@2=1")
			if err := view.Close(); err != nil {
				t.Error(err)
			}
		}

		synctest.Wait() // Pebble removes files in the background.
		if found, left := traces(t, fs, "zoe@"), s.Unerased(); found != nil || left != (state.Unerased{}) {
			t.Errorf("after the views were closed, the erased keys are in %q, and %+v is left", found, left)
		}
	})
}

// copyCheckpoint copies a checkpoint of s, which is stored on from, to dir on another file system.
func copyCheckpoint(t *testing.T, s *state.Store, from, to vfs.FS) {
	t.Helper()
	const checkpoint = "/checkpoints/1"
	err := errors.Join(from.MkdirAll("/checkpoints", 0o700), to.MkdirAll(dir, 0o700))
	err = errors.Join(err, s.Checkpoint(checkpoint, func(*state.View) error { return nil }))
	names, listErr := from.List(checkpoint)
	for _, name := range names {
		err = errors.Join(err, vfs.CopyAcrossFS(from, from.PathJoin(checkpoint, name), to, to.PathJoin(dir, name)))
	}
	if err := errors.Join(err, listErr); err != nil {
		t.Error(err)
	}
}

func TestReclaimUrgently_FreesTheSpaceThatAViewHolds(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 200, 10 << 10
	fs := simfs.New()
	if err := create(fs); err != nil {
		t.Fatal(err)
	}
	s, err := state.Open(state.Options{FS: fs, Dir: dir, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()

	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, valueBytes)
	commitNext(t, s, func(b *state.Batch) {
		for n := range uint64(keys) {
			_, _ = random.Read(value) // It never fails.
			b.Set(key(n), value)
		}
	})
	view := s.NewView()
	defer func() { _ = view.Close() }()
	view.Settle()
	before := fs.Used()

	commitNext(t, s, func(b *state.Batch) {
		for n := range uint64(keys) {
			b.Delete(key(n))
		}
	})
	if err := s.ReclaimUrgently(t.Context()); err != nil {
		t.Fatal(err)
	}
	if view.RoomWanted() {
		t.Error("the view is asked for its room before any was requested")
	}

	s.RequestRoom()
	if _, ok, err := view.Get(key(7)); !ok || err != nil || !view.RoomWanted() {
		t.Errorf("the view finds a deleted key: %t, %v, and is asked for its room: %t; want both", ok, err, view.RoomWanted())
	}

	// No further compaction is needed. In the foreground, only a flush removes files.
	closeErr := view.Close()
	if _, err := s.Flush(); err != nil || closeErr != nil {
		t.Fatal(errors.Join(err, closeErr))
	}
	if used := fs.Used(); used > before/10 {
		t.Errorf("%d of %d bytes are still used after the view was closed", used, before)
	}
}
