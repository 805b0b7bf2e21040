package lifecycle

import (
	"context"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// barriers answers as the leader of one term after the other.
type barriers struct {
	silence
	terms []uint64
	asked []peer.SnapshotRequest
}

func (b *barriers) Barrier(context.Context, string, peer.BarrierRequest) (peer.BarrierReply, error) {
	term := b.terms[0]
	b.terms = b.terms[1:]
	return peer.BarrierReply{Term: term, Index: 1000 / term}, nil
}

var errNoArtifact = errors.New("this leader has no artifact")

func (b *barriers) FetchSnapshot(_ context.Context, _ string, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	b.asked = append(b.asked, r)
	return peer.SnapshotHeader{}, nil, errNoArtifact
}

// A barrier holds for as long as its leader leads, and the replica is closed: the log of the next leader may
// end before it, and would never come there.
func TestRaiseBarrier_AsksTheNextLeader(t *testing.T) {
	t.Parallel()
	l := &lone{t: t, fs: vfs.NewMem(), net: &barriers{terms: []uint64{5, 8}}}
	l.begin()
	r := &l.reseeder
	for _, step := range []struct{ led, want uint64 }{{5, 5}, {5, 5}, {4, 5}, {8, 8}, {8, 8}} {
		if err := r.raiseBarrier(t.Context(), source{Source: Source{ID: 2, Addr: "b:1"}, m: l.Maintainer, term: step.led}); err != nil {
			t.Fatal(err)
		}
		if want := (ident.EntryID{Term: step.want, Index: 1000 / step.want}); *r.barrier != want {
			t.Errorf("led in term %d the barrier is %s, want %s", step.led, r.barrier, want)
		}
	}
}

// A source may have a cached artifact, which lacks entries that the replica acknowledged before it lost its log.
func TestCarryOut_AsksForAnArtifactThatReachesTheBarrier(t *testing.T) {
	t.Parallel()
	leader := &barriers{terms: []uint64{5}}
	l := &lone{t: t, fs: vfs.NewMem(), net: leader}
	l.begin()
	src := source{Source: Source{ID: 2, Addr: "b:1"}, m: l.Maintainer, term: 5}
	quarantined := &Opening{Quarantine: &Quarantine{Cause: CauseLogCorrupt}}
	if err := l.reseeder.carryOut(t.Context(), quarantined, &datadir.Reseed{Reason: string(CauseLogCorrupt)}, src); !errors.Is(err, errNoArtifact) {
		t.Fatalf("carryOut: %v, want %v", err, errNoArtifact)
	}
	if len(leader.asked) != 1 || leader.asked[0].Least != 200 {
		t.Errorf("the leader was asked %+v, want one request for index 200 or later", leader.asked)
	}
}

// An open replica acknowledges entries beyond its barrier. If it loses its log again, it needs a new one, also in the same term.
func TestInstall_VoidsTheBarrier(t *testing.T) {
	t.Parallel()
	leader := &barriers{terms: []uint64{5, 5}}
	l := &lone{t: t, fs: vfs.NewMem(), net: leader}
	l.begin()
	l.write("i")
	r, src := &l.reseeder, source{Source: Source{ID: 2, Addr: "b:1"}, m: l.Maintainer, term: 5}
	a, err := r.startFetch().Fetch(t.Context(), sourceOf{l.Maintainer}, snapshot.Request{Always: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.raiseBarrier(t.Context(), src), r.install(a, src), r.raiseBarrier(t.Context(), src)); err != nil {
		t.Fatal(err)
	}
	if len(leader.terms) != 0 {
		t.Error("the barrier from before the installation was used again")
	}
}
