//go:build full || soak

package sweep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// history is a committed log with writes to a sharded collection.
type history struct {
	base    ident.EntryID // the entry before the first
	term    uint64        // of all entries
	entries []*pb.Entry
}

func (h *history) last() ident.EntryID {
	return ident.EntryID{Term: h.term, Index: h.base.Index + uint64(len(h.entries))}
}

// between returns the entries in (after, upto].
func (h *history) between(after, upto uint64) []*pb.Entry {
	return h.entries[after-h.base.Index : upto-h.base.Index]
}

func (h *history) add(data []byte) {
	h.entries = append(h.entries, &pb.Entry{Term: new(h.term), Index: new(h.last().Index + 1), Data: data})
}

func (h *history) place(p shard.Placement) { h.add(command.EncodePlacement(p.Encode())) }

func (h *history) write(records ...command.Record) {
	stamp := ident.MakeStamp(1_765_000_000_000 + int64(len(h.entries)))
	h.add(command.EncodeWrites(stamp, [][]byte{command.EncodeWrite(command.Write{Records: records})}))
}

const shardedCollection = "parts"

// begin adds the first placement and the sharded collection.
func (h *history) begin(p shard.Placement) error {
	schema, _, err := record.Schema([]byte(`{"half_life":"168h","signals":{"view":{"weight":1}}}`))
	h.place(p)
	h.write(command.Collection{Name: shardedCollection, Schema: schema, Sharded: true})
	return err
}

// fill adds entries that each change all shards, so that a copy that skips or repeats one has another digest. All but the first
// entry of a history have void records.
func (h *history) fill(entries int) {
	for range entries {
		var records []command.Record
		for i := range 8 {
			signal := command.Signal{Collection: shardedCollection, Item: fmt.Sprint("i", i), Type: "view", Milli: 1000}
			records = append(records, signal, command.Keyed{Key: command.Key{Hash: [16]byte{1, byte(i)}}, Record: signal})
		}
		h.write(append(records, command.Item{Collection: shardedCollection, ID: fmt.Sprint("e", len(h.entries)), Attrs: []byte(`{"title":"Heat"}`)})...)
	}
}

// sum returns the digest that a copy of a shard must have at the position of view, a replicated state. It replays the history
// on a disk that does not fail, without the packages copies and feeder.
func (h *history) sum(view *state.View, number int) (sum state.Sum, err error) {
	p, err := apply.Placement(view)
	if err != nil {
		return sum, err
	}
	begin, now := p.Shards[number-1].Begin(), view.Position()
	schemas, err := apply.LoadSchemas(view)
	if err != nil {
		return sum, err
	}
	voids, err := apply.Voids(view, begin.Index+1, now.Applied.Index+1)
	if err != nil {
		return sum, err
	}
	o := state.Options{FS: simfs.New(), Dir: "/copy", Foreground: true}
	if err := state.Create(o, state.Position{Applied: begin, Conf: now.Conf}, func(*state.Batch) error { return nil }); err != nil {
		return sum, err
	}
	store, err := state.Open(o)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	c, err := apply.NewCopy(store)
	var effects []apply.Effect
	for _, e := range h.between(begin.Index, now.Applied.Index) {
		err = errors.Join(err, apply.Effects(e, voids[e.GetIndex()], schemas, func(slot int, x apply.Effect) {
			if slot == apply.AllSlots || p.Of(byte(slot)) == number {
				effects = append(effects, x)
			}
		}))
	}
	if err == nil {
		err = c.Apply(effects, schemas, now.Applied)
	}
	sum = apply.CopySum(store.Position().Digest)
	if err == nil && sum == (state.Sum{}) {
		err = fmt.Errorf("the history has no writes to shard %d", number)
	}
	return sum, err
}

// hasSum returns an error unless the copy of a shard is at index, and the pairs on its disk have the digest want.
func hasSum(m *copies.Manager, number int, index uint64, want state.Sum) error {
	return m.Read(context.Background(), number, 0, 0, func(view *state.View) error {
		digest, err := apply.Digest(view, 1)
		switch at := view.Position(); {
		case err != nil:
			return err
		case at.Applied.Index != index:
			return fmt.Errorf("the copy of shard %d is at index %d, want %d", number, at.Applied.Index, index)
		case apply.CopySum(digest) != want || apply.CopySum(at.Digest) != want:
			return fmt.Errorf("the copy of shard %d has the wrong digest at index %d", number, index)
		}
		return nil
	})
}

// transfer collects a snapshot.
type transfer struct {
	header peer.SnapshotHeader
	chunks []peer.SnapshotChunk
}

func (t *transfer) Header(h peer.SnapshotHeader) error {
	t.header = h
	return nil
}

func (t *transfer) Chunk(c peer.SnapshotChunk) error {
	c.Data = bytes.Clone(c.Data)
	t.chunks = append(t.chunks, c)
	return nil
}

// receive returns what send sends, as the caller of a network receives it.
func receive(send func(peer.SnapshotSender) error) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	var t transfer
	if err := send(&t); err != nil {
		return peer.SnapshotHeader{}, nil, err
	}
	return t.header, peer.NewSnapshotStream(func() (c peer.SnapshotChunk, err error) {
		if len(t.chunks) == 0 {
			return c, io.EOF
		}
		c, t.chunks = t.chunks[0], t.chunks[1:]
		return c, nil
	}), nil
}
