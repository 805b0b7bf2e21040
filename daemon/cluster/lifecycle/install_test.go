package lifecycle

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// onCreate is a file system that says which file is made next.
type onCreate struct {
	vfs.FS
	does func(path string)
}

func (fs *onCreate) Create(path string, c vfs.DiskWriteCategory) (vfs.File, error) {
	fs.does(path)
	return fs.FS.Create(path, c)
}

// sourceOf is a maintainer as others ask it for its artifact.
type sourceOf struct{ k *Maintainer }

func (s sourceOf) Open(ctx context.Context, r snapshot.Request) (snapshot.Header, snapshot.Stream, error) {
	var out transfer
	err := s.k.FetchSnapshot(ctx, peer.SnapshotRequest{Hello: peer.Hello{Member: 1}, Always: true}, &out)
	next := func() (peer.SnapshotChunk, error) {
		if len(out.chunks) == 0 {
			return peer.SnapshotChunk{}, io.EOF
		}
		x := out.chunks[0]
		out.chunks = out.chunks[1:]
		return x, nil
	}
	return snapshot.PeerSource(func(context.Context, peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
		return out.header, peer.NewSnapshotStream(next), err
	}).Open(ctx, r)
}

// If a member is removed while its data is replaced, it does not open the new data.
func TestInstall_OfAMemberThatIsRemovedMeanwhile(t *testing.T) {
	t.Parallel()
	removal := func(string) {}
	l := &lone{t: t, fs: &onCreate{vfs.NewMem(), func(path string) { removal(path) }}}
	l.begin()
	l.write("i")
	k := l.Maintainer
	a, err := k.reseeder.startFetch().Fetch(t.Context(), sourceOf{k}, snapshot.Request{Always: true})
	if err != nil {
		t.Fatal(err)
	}
	removal = func(path string) {
		if strings.Contains(path, "/marker.current") {
			if err := l.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	if err := k.reseeder.install(a, source{Source: Source{ID: 1}, m: k}); !errors.Is(err, ErrNoData) {
		t.Errorf("install: %v, want %v", err, ErrNoData)
	}
}

// What an earlier process fetched and did not install goes at the next start, also where the replica does not
// open then: it is what has to be fetched that needs the room.
func TestOpen_RemovesWhatWasNotInstalled(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	k := l.Maintainer
	left := k.files.IncomingDir("0123")
	if err := l.fs.MkdirAll(left, 0o700); err != nil {
		t.Fatal(err)
	}
	gen, _, err := k.files.Current()
	if err != nil {
		t.Fatal(err)
	}
	l.end()
	head := l.fs.PathJoin(k.files.LogDir(gen), "head")
	f, err := l.fs.Create(head, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write([]byte("nothing that a log begins with")); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	l.start()
	if c := l.quarantined(); c != CauseLogCorrupt {
		t.Fatalf("quarantine %q, want %q", c, CauseLogCorrupt)
	}
	if _, err := l.fs.Stat(left); err == nil {
		t.Errorf("%s is there still", left)
	}
}

// A log that stays when the state is replaced keeps what it knows to be committed, also if the state that goes had
// applied less.
func TestCommitInLog_TakesNothingBack(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	log := l.Current().Log
	committed := log.Commit()
	for _, applied := range []uint64{1, committed, log.LastIndex() + 9} {
		if err := l.reseeder.commitInLog(log, applied); err != nil {
			t.Fatal(err)
		}
		if now := log.Commit(); now < committed || now > log.LastIndex() {
			t.Errorf("with a state at %d: committed up to %d, was %d; the log ends at %d", applied, now, committed, log.LastIndex())
		}
	}
}
