package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// silence is a network without other members.
type silence struct{ Network }

func (silence) Send(ident.GroupID, []*pb.Message)           {}
func (silence) Opened(ident.MemberID, []peer.GroupPosition) {}

// noOthers is a cluster of one member, a.
type noOthers struct{}

func (noOthers) Roster() membership.Roster {
	return membership.Roster{Version: 1, NextID: 2, Members: []membership.Member{
		{ID: 1, Incarnation: ident.Incarnation{1}, Name: "a", GRPCAddr: "a:1", HTTPAddr: "a:2", Role: membership.RoleVoter},
	}}
}
func (noOthers) Others() []membership.Member { return nil }
func (noOthers) Hello() peer.Hello           { return peer.Hello{Member: 1} }
func (noOthers) Probe(context.Context, string) (peer.ProbeReply, error) {
	return peer.ProbeReply{}, errors.New("there are no other members")
}
func (noOthers) Followers(context.Context, []ident.MemberID) map[ident.MemberID]bool { return nil }
func (noOthers) Successor(context.Context, replica.Status) ident.MemberID            { return 0 }

// lone is the maintainer of a member that is alone, driven by its test.
type lone struct {
	*Maintainer
	t       *testing.T
	fs      vfs.FS
	net     Network // nil: silence
	cluster Cluster // nil: noOthers
	dir     *datadir.Dir
	journal *journal.Journal
}

func newLone(t *testing.T) *lone {
	l := &lone{t: t, fs: vfs.NewMem()}
	l.begin()
	return l
}

// begin makes the first data of the member, and starts it.
func (l *lone) begin() {
	l.t.Helper()
	dir := l.directory()
	first := ident.EntryID{Term: 1, Index: 1}
	err := errors.Join(dir.Admit(ident.ClusterID{1}, 1, nil), dir.SetVote(0, datadir.Vote{Term: first.Term}))
	if err == nil {
		_, err = dir.Group(0).Create(func(logDir, stateDir string) error {
			at := state.Position{Applied: first, Conf: &pb.ConfState{Voters: []uint64{1}}}
			err := state.Create(state.Options{FS: l.fs, Dir: stateDir, Foreground: true}, at, func(b *state.Batch) error {
				return apply.Bootstrap(b, noOthers{}.Roster())
			})
			hs := &pb.HardState{Term: new(first.Term), Vote: new(uint64(0)), Commit: new(first.Index)}
			return errors.Join(err, wal.Create(wal.Options{FS: l.fs, Dir: logDir, SegmentBytes: 1 << 16, Foreground: true}, first, hs))
		})
	}
	if err := errors.Join(err, dir.AddGroup(0), dir.Close()); err != nil {
		l.t.Fatal(err)
	}
	l.start()
	l.t.Cleanup(l.end)
}

func (l *lone) directory() *datadir.Dir {
	l.t.Helper()
	dir, err := datadir.Open(datadir.Options{Path: "/data", FS: l.fs, Name: "a", FileID: func(string) (datadir.FileID, error) { return datadir.FileID{Inode: 1}, nil }})
	if err != nil {
		l.t.Fatal(err)
	}
	return dir
}

func (l *lone) start() {
	l.t.Helper()
	l.dir, l.journal = l.directory(), journal.New(journal.Options{})
	if l.net == nil {
		l.net = silence{}
	}
	if l.cluster == nil {
		l.cluster = noOthers{}
	}
	l.Maintainer = New(Options{
		Dir: l.dir, FS: l.fs, Network: l.net, Cluster: l.cluster, Name: "a", GRPCAddr: "a:1", Self: 1, ClusterID: ident.ClusterID{1},
		Tick: time.Millisecond, Beat: beat.New(), HeartbeatTicks: 1, ElectionTicks: 10, Space: space.New(space.Options{FS: l.fs, Path: "/data"}), SegmentBytes: 1 << 16,
		OnOpen: func(*state.Store) error { return nil }, Foreground: true, Now: time.Now, LogTime: func(ident.Stamp) (time.Time, ident.Doubt) { return time.Now(), ident.Exact },
		Logger: slog.New(slog.DiscardHandler), Journal: l.journal, Metrics: NewMetrics(prometheus.NewRegistry()),
	})
	l.Open(nil)
}

func (l *lone) end() {
	if err := errors.Join(l.Close(), l.dir.Close()); err != nil {
		l.t.Error(err)
	}
}

func (l *lone) restart() {
	l.t.Helper()
	l.end()
	l.start()
}

// write writes one item and waits until it is acknowledged.
func (l *lone) write(id string) {
	l.t.Helper()
	r, err := l.Replica()
	if err != nil {
		l.t.Fatal(err)
	}
	d := r.Drive()
	turn := func() {
		d.Tick()
		for len(d.TakeAppends()) > 0 {
			err = errors.Join(err, d.Append())
			d.Turn()
		}
		for len(d.TakeApplies()) > 0 {
			err = errors.Join(err, d.Apply())
			d.Turn()
		}
	}
	for r.Status().Leader == 0 {
		turn()
	}
	data := command.EncodeWrite(command.Write{Records: []command.Record{command.Item{ID: id, Attrs: []byte(`{}`)}}})
	c, failed := d.Write(data, consensus.AckQuorum)
	if failed != nil {
		l.t.Fatal(failed)
	}
	for done := false; !done && err == nil; {
		turn()
		var e error
		if _, done, e = c.Done(); e != nil {
			l.t.Fatal(e)
		}
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

// set writes a pair directly into the state, without a log entry.
func set(t *testing.T, s *state.Store, key, value string) {
	t.Helper()
	b := s.NewBatch()
	b.Set([]byte(key), []byte(value))
	if err := errors.Join(b.Commit(s.Position()), b.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Flush(); err != nil {
		t.Fatal(err)
	}
}

func (l *lone) quarantined() Cause {
	_, err := l.Replica()
	if q, ok := errors.AsType[*QuarantinedError](err); ok {
		return q.Quarantine.Cause
	}
	return ""
}

func (l *lone) quarantineGauge(c Cause) float64 {
	l.t.Helper()
	var m dto.Metric
	if err := l.opts.Metrics.quarantined.WithLabelValues(string(c)).Write(&m); err != nil {
		l.t.Fatal(err)
	}
	return m.GetGauge().GetValue()
}

// recorded returns the events of one kind that a member has recorded since its start.
func recorded[F journal.Fact](l *lone) (all []F) {
	for _, e := range l.journal.All() {
		if f, ok := e.Fact.(F); ok {
			all = append(all, f)
		}
	}
	return all
}
