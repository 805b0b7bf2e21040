package state_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// filling is a disk that can report that it is full.
type filling struct {
	vfs.FS
	full bool
}

func (f *filling) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if f.full {
		return vfs.DiskUsage{TotalBytes: 1 << 40}, nil
	}
	return f.FS.GetDiskUsage(path)
}

func TestUnerased_KeepsTheFirstDeletionUntilItIsErased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fs := &filling{FS: vfs.NewMem()}
		s := mustCreate(t, fs)
		defer func() { _ = s.Close() }()
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		restart := func() {
			must(s.Close())
			var err error
			s, err = state.Open(state.Options{FS: fs, Dir: dir})
			must(err)
		}
		minute := func(n uint64) time.Time { return time.Unix(1e9+60*int64(n), 0) }
		deleteAt := func(n uint64, user string) {
			b, stamp := s.NewBatch(), ident.MakeStamp(minute(n).UnixMilli())
			b.Delete([]byte("\x09" + user))
			b.Erase([]byte("\x09"+user), []byte("\x09"+user+"\x00"), stamp)
			b.NoteDeletion(n, stamp)
			must(errors.Join(b.Commit(at(n)), b.Close()))
		}
		expect := func(when string, want state.Unerased) {
			t.Helper()
			if got := s.Unerased(); got != want {
				t.Errorf("%s: %+v, want %+v", when, got, want)
			}
		}

		deleteAt(10, "zoe@1")
		deleteAt(20, "zoe@2")
		restart()
		view := s.NewView()
		deleteAt(30, "zoe@3")
		expect("after a restart", state.Unerased{Since: minute(10)})
		for before, want := range map[uint64]uint64{10: 0, 11: 10, 29: 20, 99: 30} {
			if got, when, err := s.LastDeletion(minute(before)); err != nil || got != want || got > 0 && !when.Equal(minute(want)) {
				t.Errorf("the last deletion before minute %d is %d at %s, %v; want %d", before, got, when, err, want)
			}
		}

		fs.full = true
		if done, err := s.EraseThrough(t.Context(), 30); done || err != nil || !view.RoomWanted() {
			t.Errorf("on a full disk beside an earlier view: %t, %v; want the erasure to wait, and to ask for the room of the view", done, err)
		}
		expect("beside a view", state.Unerased{Urgent: true, Since: minute(10), HeldBy: api.HeldByRead, Retained: minute(10)})
		must(view.Close())

		if done, err := s.EraseThrough(t.Context(), 30); done || !errors.Is(err, state.ErrNoRoomToErase) {
			t.Errorf("on a full disk: %t, %v", done, err)
		}
		expect("on a full disk", state.Unerased{Urgent: true, Since: minute(10), HeldBy: api.HeldByDisk})
		fs.full = false

		deleteAt(40, "ada")
		if done, err := s.EraseThrough(t.Context(), 30); !done || err != nil {
			t.Errorf("with a later deletion: %t, %v; want the erasure not to wait for it", done, err)
		}
		restart()
		expect("after the erasure", state.Unerased{Since: minute(40)})
		synctest.Wait()
		if found := traces(t, fs, "zoe@"); found != nil {
			t.Errorf("the erased keys are in %q", found)
		}

		b := s.NewBatch()
		b.Vacate([]byte{8}, []byte{8, 1})
		must(errors.Join(b.Commit(at(50)), b.Close()))
		restart()
		expect("with a deleted collection", state.Unerased{Urgent: true, Since: minute(40)})
	})
}
