//go:build full || soak

package sweep

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// absence is a cluster of three in which m3 was away, and gets a snapshot. Its copy of the only shard needs the entries that it
// has missed, so they must be installed with the snapshot. The test plays the leader, m1, and m2 serves the data.
type absence struct {
	room   *room
	log    *history
	leader ident.MemberID
	source *follower
	// disk is that of m3 when it went away, with a copy that is durable at index left.
	disk *simfs.FS
	left uint64
	sum  state.Sum // of a copy at the end of the log
}

// follower is a member that runs only when the test drives it.
type follower struct {
	*node
	a      *absence
	driver *member.Driver
	alone  bool // other members do not respond
}

func newAbsence(t *testing.T) *absence {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := newTrio(ctx)
	var ids []ident.MemberID
	for _, n := range c.nodes {
		if n != nil {
			ids = append(ids, n.dir.Member().ID)
		}
	}
	c.stop()
	do(t, err)
	a := &absence{room: c.room, leader: ids[0], disk: c.disks[2]}
	a.source, err = a.boot("m2", c.disks[1])
	do(t, err)
	t.Cleanup(a.source.stop)
	away, err := a.boot("m3", a.disk)
	do(t, err)
	defer away.stop()

	// Both have applied the last write, and the new leader replaces whatever follows it.
	r, err := a.source.Replica()
	do(t, err)
	view := r.View()
	a.log = &history{base: view.Position().Applied, term: max(a.source.dir.Vote(0).Term, away.dir.Vote(0).Term) + 1}
	do(t, view.Close())

	// The leader may have committed an entry of its own, such as a roster change, while the members were stopping. If only
	// one of them has applied it, they have no common position to continue from.
	base := a.log.base.Index
	if s := away.Participating().Status(); s.Last < base || s.Commit > base || r.Status().Commit > base {
		t.Logf("starting over: m2 has applied %d entries, and m3 has committed %d of %d", base, s.Commit, s.Last)
		return newAbsence(t)
	}
	do(t, a.log.begin(shard.New(1, ids[1:], 2)))
	a.log.fill(2)
	a.left = a.log.last().Index
	away.append()
	away.Copies().Round()
	away.Copies().Flush()
	if got := away.Copies().Reports(); len(got) != 1 || got[0].Durable != a.left {
		t.Fatalf("the copies of m3 are %+v, want one that is durable at index %d", got, a.left)
	}
	a.log.fill(6) // more than one segment
	a.source.append()
	view = r.View()
	a.sum, err = a.log.sum(view, 1)
	do(t, errors.Join(err, view.Close()))
	return a
}

func (a *absence) boot(name string, fs *simfs.FS) (*follower, error) {
	dir, err := openDir(name, fs)
	if err != nil {
		return nil, err
	}
	f := &follower{node: &node{room: a.room, name: name, fs: fs, dir: dir}, a: a}
	f.Member = member.New(member.Options{
		Dir: dir, DataDir: dataDir, FS: fs, Connect: func(*member.Member) member.Network { return f }, Name: name, GRPCAddr: name + ":7001", HTTPAddr: name + ":7000",
		Declared: a.room.declared, Tick: a.room.tick, HeartbeatTicks: 1, ElectionTicks: 10, Now: time.Now,
		SegmentBytes: segmentBytes, FirstSegmentBytes: segmentBytes, Foreground: true,
	})
	f.driver, err = f.Drive()
	if err != nil {
		f.stop()
		return nil, err
	}
	f.Handler().PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: a.leader}, Connected: true})
	return f, nil
}

func (f *follower) stop() {
	_ = f.Stop()
	_ = f.dir.Close()
}

// receive delivers a message of the leader, and drives the replica until it is idle.
func (f *follower) receive(kind pb.MessageType, m *pb.Message) {
	m.Type, m.From, m.To, m.Term = &kind, new(uint64(f.a.leader)), new(uint64(f.dir.Member().ID)), new(f.a.log.term)
	f.Handler().Deliver(f.a.leader, 0, []*pb.Message{m})
	r := f.Participating()
	if r == nil {
		return
	}
	for d, busy := r.Drive(), true; busy; {
		busy = d.Turn()
		if len(d.TakeAppends()) > 0 && d.Append() == nil { // an error closes the replica
			busy = true
		}
		if len(d.TakeApplies()) > 0 && d.Apply() == nil {
			busy = true
		}
	}
}

// append replicates and commits the whole history.
func (f *follower) append() {
	log := f.a.log
	f.receive(pb.MsgApp, &pb.Message{Index: new(log.base.Index), LogTerm: new(log.base.Term), Entries: log.entries, Commit: new(log.last().Index)})
}

var errAlone = errors.New("connection refused")

func (f *follower) FetchSnapshot(ctx context.Context, _ string, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	if f.alone || r.Group != 0 { // a fetched copy would hide a gap in the log
		return peer.SnapshotHeader{}, nil, errAlone
	}
	r.Always = true // the leader has dropped what the source still has
	return receive(func(to peer.SnapshotSender) error { return f.a.source.Handler().FetchSnapshot(ctx, r, to) })
}

// ReadLog serves three entries at a time.
func (f *follower) ReadLog(ctx context.Context, _ string, r peer.LogRequest) (peer.LogReply, error) {
	if f.alone {
		return peer.LogReply{}, errAlone
	}
	r.Upto = min(r.Upto, r.After+3)
	return f.a.source.Handler().ReadLog(ctx, r)
}

func (f *follower) Permit(context.Context, string, peer.PermitRequest) (peer.PermitReply, error) {
	return peer.PermitReply{Granted: true, Term: f.a.log.term, Window: time.Hour}, nil
}

func (f *follower) Barrier(context.Context, string, peer.BarrierRequest) (peer.BarrierReply, error) {
	return peer.BarrierReply{Term: f.a.log.term, Index: f.a.log.last().Index}, nil
}

func (f *follower) Probe(context.Context, string, peer.ProbeRequest) (peer.ProbeReply, error) {
	return peer.ProbeReply{Cluster: f.dir.Member().Cluster, ID: f.a.leader, Leader: f.a.leader, Term: f.a.log.term}, nil
}

// installed reports whether the replica is open with the snapshot.
func (f *follower) installed() bool {
	r, err := f.Replica()
	return err == nil && r.Status().Applied == f.a.log.last().Index
}

// install has the leader demand a snapshot until it is installed.
func (f *follower) install() error {
	last := f.a.log.last()
	for range copyRounds {
		if f.fs.Off() {
			return errors.New("the power is off")
		}
		if f.installed() {
			return nil
		}
		f.receive(pb.MsgHeartbeat, &pb.Message{})
		f.receive(pb.MsgSnap, &pb.Message{Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &last.Index, Term: &last.Term}}})
		f.driver.Keep()
	}
	return fmt.Errorf("no snapshot is installed after %d rounds: %+v", copyRounds, f.Status().Data)
}

// hasTail returns an error unless the member's own log has the entries that the shard needs, and its copy catches up from them.
func (f *follower) hasTail() error {
	r, err := f.Replica()
	if err != nil {
		return err
	}
	if first, want := r.FirstIndex(), f.a.log.base.Index+2; first > want {
		return fmt.Errorf("the log begins at index %d, and the shard needs it from %d on", first, want)
	}
	f.alone = true
	f.Copies().Round()
	return hasSum(f.Copies(), 1, f.a.log.last().Index, f.a.sum)
}

// play runs m3 until it has installed the snapshot.
func (a *absence) play(fs *simfs.FS) (installed bool, err error) {
	f, err := a.boot("m3", fs)
	if err != nil {
		return false, err
	}
	defer f.stop()
	err = f.install()
	return err == nil, err
}

// remember returns the boots of m3. If it has opened its replica with the snapshot, it may have acknowledged that.
func (a *absence) remember(installed bool) func() boot {
	return func() boot {
		installed := installed
		return func(fs *simfs.FS) error {
			f, err := a.boot("m3", fs)
			if err != nil {
				return err
			}
			defer f.stop()
			if index, err := f.Copies().Newest(); err != nil || index < a.left {
				return fmt.Errorf("the copy is at index %d (%v), and had reported %d as durable", index, err, a.left)
			}
			if installed && !f.installed() {
				return fmt.Errorf("the snapshot was installed, and is gone: %+v", f.Status().Data)
			}
			if err := f.install(); err != nil {
				return err
			}
			installed = true
			return f.hasTail()
		}
	}
}

const whatTail = "a snapshot with the log that shards need"

// A member has either its old data, or the snapshot and all entries that the shards need.
func TestTail_CrashEverywhere(t *testing.T) {
	testenv.Slow(t)
	a := newAbsence(t)
	crashPrepared(t, whatTail, a.disk, func(t *testing.T, fs *simfs.FS) func() boot {
		installed, err := a.play(fs)
		if err != nil && !fs.Off() {
			t.Fatal(err)
		}
		return a.remember(installed)
	})
}

// The same holds after a failed call of the disk.
func TestTail_FailEverywhere(t *testing.T) {
	testenv.Slow(t)
	a := newAbsence(t)
	failPrepared(t, whatTail, a.disk, failures(), func(t *testing.T, fs *simfs.FS, p *trap) func() boot {
		installed, err := a.play(fs)
		if err != nil && p.sprung.Load() == nil {
			t.Fatal(err)
		}
		return a.remember(installed)
	})
}
