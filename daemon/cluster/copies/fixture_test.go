package copies_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

var errRefused = errors.New("connection refused")

// cluster is a log with two shards, and the members that were started. All of them have applied the whole log to their
// replicated states.
type cluster struct {
	*applytest.Log
	t       *testing.T
	members map[ident.MemberID]*member
}

// newCluster places shard 1 on the members one, and shard 2 on the members two.
func newCluster(t *testing.T, one, two []ident.MemberID) *cluster {
	p := shard.Placement{Version: 1, Shards: []shard.Shard{{Last: 127, Members: one}, {Last: 255, Members: two}}}
	c := &cluster{Log: applytest.NewLog(t, p), t: t, members: map[ident.MemberID]*member{}}
	c.Fill(3)
	return c
}

func on(members ...ident.MemberID) []ident.MemberID { return members }

// move places a shard on other members.
func (c *cluster) move(number int, members ...ident.MemberID) {
	p := c.Placement()
	p.Version++
	p.Shards[number-1].Members = members
	c.Append(command.EncodePlacement(p.Encode()))
}

// report gives each member the reports of the others.
func (c *cluster) report() {
	for id, from := range c.members {
		for _, to := range c.members {
			if to != from {
				to.Reported(id, from.Reports())
			}
		}
	}
}

// member is the copies of one process, and the replica that they follow.
type member struct {
	*copies.Manager
	cluster *cluster
	fs      *simfs.FS
	first   uint64 // of its log
	reserve uint64
}

// start starts a member on a disk, and runs its first round.
func (c *cluster) start(id ident.MemberID, fs *simfs.FS) *member {
	m := &member{cluster: c, fs: fs, first: applytest.FirstIndex}
	m.Manager = copies.New(copies.Options{
		FS: fs, Dir: "/data/shards",
		Self:    func() ident.MemberID { return id },
		Cluster: func() ident.ClusterID { return ident.ClusterID{1} },
		Replica: func() (copies.Replica, error) { return m, nil },
		Members: func() []ident.MemberID { return on(1, 2, 3) },
		Fetch:   c.fetch, ReadLog: c.readLog,
		Reserve:    func() uint64 { return m.reserve },
		Now:        func() time.Time { return time.UnixMilli(1_765_000_000_000) },
		Foreground: true, Logger: slog.New(slog.DiscardHandler),
	})
	c.t.Cleanup(func() {
		if err := m.Close(); err != nil {
			c.t.Error(err)
		}
	})
	c.members[id] = m
	m.Round()
	return m
}

func (m *member) View() *state.View                         { return m.cluster.State.NewView() }
func (m *member) FirstIndex() uint64                        { return m.first }
func (m *member) WaitApplied(context.Context, uint64) error { return errors.ErrUnsupported }

func (m *member) AppliedBytes() (total uint64) {
	for _, e := range m.cluster.Between(applytest.FirstIndex-1, m.cluster.Last()) {
		total += uint64(len(e.GetData()))
	}
	return total
}

func (m *member) Entries(lo, hi, _ uint64) ([]*pb.Entry, error) {
	if lo < m.first {
		return nil, fmt.Errorf("entry %d was compacted", lo)
	}
	return m.cluster.Between(lo-1, hi-1), nil
}

// compact drops the whole log of m, as the install of a snapshot does.
func (m *member) compact() { m.first = m.cluster.Last() + 1 }

// readLog serves at most two entries at a time.
func (c *cluster) readLog(_ context.Context, from ident.MemberID, r peer.LogRequest) (peer.LogReply, error) {
	m := c.members[from]
	if m == nil {
		return peer.LogReply{}, errRefused
	}
	after := max(r.After, m.first-1)
	reply := peer.LogReply{Prev: ident.EntryID{Term: applytest.Term, Index: after}, Voids: map[uint64][]byte{}}
	if upto := min(r.Upto, c.Last(), after+2); upto > after {
		reply.Entries = c.Between(after, upto)
	}
	for index, void := range c.Voids() {
		reply.Voids[index] = void.Append(nil)
	}
	return reply, nil
}

// transfer collects a snapshot.
type transfer struct {
	header peer.SnapshotHeader
	chunks []peer.SnapshotChunk
}

func (x *transfer) Header(h peer.SnapshotHeader) error {
	x.header = h
	return nil
}

func (x *transfer) Chunk(c peer.SnapshotChunk) error {
	c.Data = bytes.Clone(c.Data)
	x.chunks = append(x.chunks, c)
	return nil
}

func (x *transfer) next() (peer.SnapshotChunk, error) {
	if len(x.chunks) == 0 {
		return peer.SnapshotChunk{}, io.EOF
	}
	c := x.chunks[0]
	x.chunks = x.chunks[1:]
	return c, nil
}

func (c *cluster) fetch(ctx context.Context, from ident.MemberID, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	var x transfer
	if err := c.members[from].Send(ctx, r, &x); err != nil {
		return peer.SnapshotHeader{}, nil, err
	}
	return x.header, peer.NewSnapshotStream(x.next), nil
}

// position returns that of the copy of a shard, as a read gets it.
func (m *member) position(number int) (at state.Position, err error) {
	err = m.Read(m.cluster.t.Context(), number, 0, 0, func(view *state.View) error {
		at = view.Position()
		return nil
	})
	return at, err
}

// wantAt checks that the copy of a shard serves exactly the writes up to index.
func (m *member) wantAt(number int, index uint64) {
	t := m.cluster.t
	t.Helper()
	at, err := m.position(number)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := apply.CopySum(at.Digest), m.cluster.Sum(number, index); at.Applied.Index != index || got != want {
		t.Fatalf("shard %d has the digest %s at index %d, want %s at index %d", number, got, at.Applied.Index, want, index)
	}
}

// wantNone checks that m neither serves nor reports a copy of a shard.
func (m *member) wantNone(number int) {
	t := m.cluster.t
	t.Helper()
	if _, err := m.position(number); !errors.As(err, new(*copies.NoCopyError)) {
		t.Fatalf("a read of shard %d returned %v, want a NoCopyError", number, err)
	}
	if slices.ContainsFunc(m.Reports(), func(r peer.CopyReport) bool { return r.Shard == number }) {
		t.Fatalf("the reports %+v have shard %d", m.Reports(), number)
	}
}

// has reports whether a name exists in the directory of the copies.
func (m *member) has(name string) bool {
	_, err := m.fs.Stat("/data/shards/" + name)
	return err == nil
}
