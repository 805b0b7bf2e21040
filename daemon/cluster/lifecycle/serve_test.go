package lifecycle

import (
	"bytes"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// meanwhile is a consumer that calls a function once its source has begun to send.
type meanwhile struct {
	transfer
	happens func()
}

func (m *meanwhile) Header(h peer.SnapshotHeader) error {
	m.happens()
	return m.transfer.Header(h)
}

// When a replica is found to be damaged, its member stops serving snapshots, including transfers in progress.
func TestFetchSnapshot_EndsWithAQuarantine(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	ask := func(happens func()) {
		t.Helper()
		to := &meanwhile{happens: happens}
		err := l.FetchSnapshot(t.Context(), peer.SnapshotRequest{Hello: peer.Hello{Member: 2}, Always: true}, to)
		if err == nil || len(to.chunks) > 0 {
			t.Errorf("%d chunks of a state that is divergent, %v", len(to.chunks), err)
		}
	}
	ask(func() { l.Quarantine(l.Sound(), CauseDivergent, "its state is not that of the others", nil) })
	ask(func() { t.Error("it begins to send") })
	if c := l.quarantined(); c != CauseDivergent {
		t.Errorf("the reader gets %q", c)
	}
}

// A transfer ends with the term in which it began: the next leader decides what is needed.
func TestFetchSnapshot_EndsWithItsTerm(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	r, err := l.Replica()
	if err != nil {
		t.Fatal(err)
	}
	term := r.Status().Term
	to := &meanwhile{happens: func() {
		r.Receive([]*pb.Message{{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(term + 1)}})
		r.Drive().Turn()
	}}
	err = l.FetchSnapshot(t.Context(), peer.SnapshotRequest{Hello: peer.Hello{Member: 2}, Always: true}, to)
	if s := r.Status(); s.Term != term+1 || s.State != raft.StateFollower {
		t.Fatalf("it is in term %d still: the test shows nothing", s.Term)
	}
	if err == nil || len(to.chunks) > 0 {
		t.Errorf("%d chunks in a later term, %v", len(to.chunks), err)
	}
}

// transfer gathers what a source sends.
type transfer struct {
	header peer.SnapshotHeader
	chunks []peer.SnapshotChunk
}

func (t *transfer) Header(h peer.SnapshotHeader) error {
	t.header = h
	return nil
}

func (t *transfer) Chunk(x peer.SnapshotChunk) error {
	x.Data = bytes.Clone(x.Data)
	t.chunks = append(t.chunks, x)
	return nil
}
