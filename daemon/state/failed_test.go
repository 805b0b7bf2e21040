package state_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// From any change of the disk on, every change fails. Readers see the data that they saw before, and end, while the
// store is still open: the owner of a failed store closes it only after them.
func TestStore_ReadersDoNotWaitForAFailedDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for from := int64(1); ; from++ {
		mem := vfs.NewMem()
		if err := create(mem); err != nil {
			t.Fatal(err)
		}
		var changes atomic.Int64
		s, err := state.Open(state.Options{Dir: dir, FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			switch {
			case op.Kind == errorfs.OpFileClose, op.Kind == errorfs.OpLock, op.Kind.ReadOrWrite() == errorfs.OpIsRead:
				return nil
			case changes.Add(1) >= from:
				return errorfs.ErrInjected
			}
			return nil
		}))})
		if errors.Is(err, errorfs.ErrInjected) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		// Each flush makes a table, and after a few of them there are compactions.
		var views []*state.View
		for index := uint64(2); index < 14 && err == nil; index++ {
			views = append(views, s.NewView())
			if err = commit(s, index); err == nil {
				_, err = s.Flush()
			}
		}
		ended := make(chan error, 1)
		go func() {
			var errs []error
			for _, v := range append(views, s.NewView()) {
				errs = append(errs, verify(v), v.Close())
			}
			ended <- errors.Join(errs...)
		}()
		select {
		case reading := <-ended:
			if reading != nil {
				t.Fatalf("with errors from change %d on: %v", from, reading)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("with errors from change %d on, views cannot be closed", from)
		}
		if closing := s.Close(); err == nil {
			err = closing
		}
		if err == nil {
			return
		}
		if !errors.Is(err, errorfs.ErrInjected) {
			t.Fatalf("with errors from change %d on: %v", from, err)
		}
	}
}

// heldCompactions is a file system on which compactions begin to write only after proceed was closed.
type heldCompactions struct {
	vfs.FS
	began   atomic.Bool
	proceed chan struct{}
}

func (fs *heldCompactions) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c == "pebble-compaction" {
		fs.began.Store(true)
		<-fs.proceed
	}
	return fs.FS.Create(name, c)
}

// The manifest fails at the end of a compaction, during which more tables were flushed. With -race, Pebble checks that its
// index of those tables is still consistent.
func TestStore_ManifestFailsAfterACompaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem, broken := vfs.NewMem(), errors.New("no space left")
		var failing atomic.Bool
		fs := &heldCompactions{proceed: make(chan struct{}), FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if failing.Load() && strings.Contains(op.Path, "MANIFEST") && op.Kind == errorfs.OpFileWrite {
				return broken
			}
			return nil
		}))}
		s := mustCreate(t, fs)
		for during := 0; during < 3; synctest.Wait() {
			if fs.began.Load() {
				during++
			}
			b, index := s.NewBatch(), s.Position().Applied.Index+1
			apply(b, index)
			b.Delete([]byte{3, byte(index)}) // each table ends at another key
			if err := errors.Join(b.Commit(at(index)), b.Close()); err != nil {
				t.Fatal(err)
			}
			if _, err := s.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		failing.Store(true)
		close(fs.proceed)
		synctest.Wait()
		if err := s.Close(); !errors.Is(err, broken) {
			t.Errorf("Close = %v, want the error of the manifest", err)
		}
		if err := reopen(mem, s.FlushedIndex()); err != nil {
			t.Error(err)
		}
	})
}
