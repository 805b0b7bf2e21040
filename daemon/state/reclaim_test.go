package state_test

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// A disk has far less room than the state takes. Deleted keys from all over the state give their space back, and the disk never
// overflows. Without any room, Reclaim leaves the store alone and tries again later.
func TestReclaim_OnAFullDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const keys, valueBytes = 2400, 10 << 10
	fs := simfs.New()
	if err := create(fs); err != nil {
		t.Fatal(err)
	}
	s, err := state.Open(state.Options{FS: fs, Dir: dir, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	index := uint64(1)
	change := func(do func(*state.Batch)) {
		t.Helper()
		b := s.NewBatch()
		do(b)
		index++
		if err := errors.Join(b.Commit(at(index)), b.Close()); err != nil {
			t.Fatal(err)
		}
	}
	reclaim := func() int64 {
		t.Helper()
		if err := s.Reclaim(t.Context()); err != nil {
			t.Fatal(err)
		}
		return fs.Used()
	}
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	for from := uint64(0); from < keys; from += 100 {
		change(func(b *state.Batch) {
			for n := range uint64(100) {
				_, _ = random.Read(value) // never fails
				b.Set(key(from+n), value)
			}
		})
	}
	before := reclaim()
	change(func(b *state.Batch) {
		for n := range uint64(keys) {
			if n%4 != 0 {
				b.Delete(key(n))
			}
		}
	})
	fs.SetQuota(before + 256<<10)
	if used := reclaim(); used < before {
		t.Errorf("%d of %d bytes are left after compactions for which there was no room", used, before)
	}
	fs.SetQuota(before + before/3)
	if used := reclaim(); used > before/3 {
		t.Errorf("%d of %d bytes are still used after three quarters were deleted", used, before)
	}
	for n := range uint64(keys) {
		if _, ok, err := s.Get(key(n)); err != nil || ok != (n%4 == 0) {
			t.Fatalf("key %d exists: %t, %v", n, ok, err)
		}
	}
	calls, _ := fs.Calls()
	reclaim()
	if now, _ := fs.Calls(); now != calls {
		t.Errorf("%d calls of the disk although nothing was deleted", now-calls)
	}

	// A value that was replaced is as dead as one that was deleted.
	before = fs.Used()
	change(func(b *state.Batch) {
		for n := uint64(0); n < keys; n += 4 {
			b.Set(key(n), value[:8])
		}
	})
	if used := reclaim(); used > before/3 {
		t.Errorf("%d of %d bytes are still used after all values were replaced by short ones", used, before)
	}
}

// A flush overflows the disk. Its output is removed, although the store has failed: otherwise the disk would stay too full for the store
// to be opened again.
func TestStore_RemovesTheOutputThatFilledTheDisk(t *testing.T) {
	t.Parallel()
	fs := simfs.New()
	s := mustCreate(t, fs)
	b, value := s.NewBatch(), make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	b.Set(key(9), value)
	if err := errors.Join(b.Commit(at(2)), b.Close()); err != nil {
		t.Fatal(err)
	}
	fs.SetQuota(fs.Used() + 512<<10)
	if _, err := s.Flush(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("flush: %v", err)
	}
	_ = s.Close() // it returns the same error
	if usage, err := fs.GetDiskUsage(dir); err != nil || usage.AvailBytes < 500<<10 {
		t.Fatalf("after the failure: %+v, %v", usage, err)
	}
	again := mustOpen(t, fs)
	if got := again.Position().Applied.Index; got != 1 {
		t.Errorf("opened at index %d", got)
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}
