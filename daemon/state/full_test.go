package state_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// A batch that does not fit waits instead of failing the store, until there is room or the owner stops. One that fits only because
// it is compressed does not wait.
func TestCommit_WaitsForRoom(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const mib = 1 << 20
	fs := simfs.New()
	if err := create(fs); err != nil {
		t.Fatal(err)
	}
	var whenWaiting func(need uint64)
	s, err := state.Open(state.Options{FS: fs, Dir: dir, KeepFreeBytes: mib, OnWait: func(need uint64) {
		if need > 0 {
			whenWaiting(need)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	put := func(index uint64, value []byte) error {
		fs.SetQuota(fs.Used() + 2*mib)
		b := s.NewBatch()
		b.Set(key(index), value)
		err := errors.Join(b.Commit(at(index)), b.Close())
		_, flushed := s.Flush()
		return errors.Join(err, flushed)
	}
	value := make([]byte, 3*mib)
	whenWaiting = func(uint64) { s.StopWaiting() }
	if err := put(2, value); err != nil {
		t.Fatalf("zeros: %v", err)
	}

	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	whenWaiting = func(need uint64) { fs.SetQuota(fs.Used() + int64(need)) }
	if err := put(3, value); err != nil {
		t.Fatalf("with the space that it asked for: %v", err)
	}

	whenWaiting = func(uint64) { s.StopWaiting() }
	if err := put(4, value); !errors.Is(err, state.ErrStopped) || s.Position().Applied.Index != 3 {
		t.Errorf("stopped at %s with %v, want %v at index 3", s.Position().Applied, err, state.ErrStopped)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
