package snapshot

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestStager_StagesNothingThatDoesNotFit(t *testing.T) {
	t.Parallel()
	m := member(t, vfs.NewMem(), 1, 20)
	c := &clock{now: time.Unix(1000, 0)}
	s := stager(t, m, func(o *StagerOptions) { o.Now = c.Now })
	refused := func(fit Fit) uint64 {
		t.Helper()
		_, err := s.LendFitting(2, 0, fit)
		tooLarge, ok := errors.AsType[*TooLargeError](err)
		if !ok {
			t.Fatalf("with %+v: got %v, want a refusal", fit, err)
		}
		return tooLarge.Bytes
	}
	if _, err := m.store.Flush(); err != nil {
		t.Fatal(err)
	}

	tables := refused(Fit{Room: noRoom})
	if s.mu.made != 0 || !s.Awaited() {
		t.Errorf("%d artifacts were staged, and awaited is %t", s.mu.made, s.Awaited())
	}

	// The tables fit and the other files do not, which only an artifact can show.
	size := refused(Fit{Room: tables})
	for range 3 {
		refused(Fit{Room: tables})
	}
	if got := refused(Fit{Room: size, Beside: 1}); got != size+1 {
		t.Errorf("the need with one more byte beside it is %d, want %d", got, size+1)
	}
	lease, err := s.LendFitting(2, 0, Fit{Room: size})
	if err != nil {
		t.Fatal(err)
	}
	lease.Close(true)
	if s.mu.made != 1 {
		t.Errorf("%d artifacts were staged, want 1", s.mu.made)
	}

	c.now = c.now.Add(awaitedFor)
	if s.Awaited() {
		t.Error("a consumer that no longer asks counts as waiting")
	}
}

func TestStager_GivesUpAnUnusedArtifactOnAFullDisk(t *testing.T) {
	t.Parallel()
	m := member(t, vfs.NewMem(), 1, 10)
	c := &clock{now: time.Unix(1000, 0)}
	s := stager(t, m, func(o *StagerOptions) { o.Now = c.Now })
	lease, err := s.Lend(0, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := lease.WriteFile(t.Context(), lease.a.manifest.Files[0].Name, io.Discard); err != nil {
		t.Fatal(err)
	}
	lease.Close(true)

	s.Pinned(Following{Full: true})
	if len(artifacts(t, m)) != 1 {
		t.Error("the artifact was removed between two files of a backup")
	}
	c.now = c.now.Add(unusedFor)
	if pinned := s.Pinned(Following{Full: true}); pinned != Unpinned || len(artifacts(t, m)) != 0 {
		t.Errorf("the log is pinned at %d, and the artifacts are %v", pinned, artifacts(t, m))
	}
}

// The received part counts as room, and is deleted once the source reports that the whole does not fit.
func TestFetch_DiscardsAPartThatCannotBeCompleted(t *testing.T) {
	t.Parallel()
	const reserve, free, size = 100, 1 << 30, 2 << 30
	m, src := pair(t)
	src.spoil = func(n int, _ *Chunk) error {
		if n > 1 {
			return io.ErrClosedPipe
		}
		return nil
	}
	f := NewFetcher(FetcherOptions{
		FS: roomy{m.fs, &[]uint64{free}}, Dir: m.files.IncomingDir, Cluster: testCluster, Reserve: func() uint64 { return reserve },
	})
	_, err := f.Fetch(t.Context(), src, Request{Always: true})
	part, _ := f.Progress()
	if err == nil || part == 0 {
		t.Fatalf("%d bytes arrived, error %v", part, err)
	}

	src.open = func(r Request) (Header, bool) {
		if want := free + uint64(part) - reserve; r.Room != want {
			t.Errorf("the request has room for %d bytes, want %d", r.Room, want)
		}
		return Header{Needed: true, TooLarge: size}, true
	}
	_, err = f.Fetch(t.Context(), src, Request{Always: true})
	if noRoom, ok := errors.AsType[*NoRoomError](err); !ok || noRoom.Need != size+reserve {
		t.Errorf("got %v, want a need of %d bytes", err, size+reserve)
	}
	if left, _ := f.Progress(); left != 0 {
		t.Errorf("%d bytes stay on the disk", left)
	}
}
