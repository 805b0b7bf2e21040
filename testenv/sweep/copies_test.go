//go:build full || soak

package sweep

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

const (
	copiesDir = dataDir + "/shards"

	// The disk of the swept member fails. The other member has the whole log, and a disk that does not fail.
	swept, other ident.MemberID = 1, 2

	// copyRounds is how many rounds copies get to converge.
	copyRounds = 12
)

// chapter is one event in the life of the swept member's copies.
type chapter struct {
	name string
	// change returns the next placement; nil: it stays. earlier is an entry of the chapter before.
	change func(p shard.Placement, earlier ident.EntryID) shard.Placement
	// What the other member offers. A chapter offers only what it is about, so that the copies cannot take another way.
	offersCopies, offersLog bool
	// installed: the member's own log begins after the chapter, as after a snapshot. So its replicated state cannot go back.
	installed bool
	refetch   int // the shard whose copy an operator has replaced; 0: none
	reset     int // the shard that change resets; 0: none
}

func chapters() []chapter {
	holders := func(number int, members ...ident.MemberID) func(shard.Placement, ident.EntryID) shard.Placement {
		return func(p shard.Placement, _ ident.EntryID) shard.Placement {
			p.Version++
			p.Shards = slices.Clone(p.Shards)
			p.Shards[number-1].Members = members
			return p
		}
	}
	return []chapter{
		{name: "is created"},
		{name: "applies entries and is flushed"},
		{name: "continues from another log", offersLog: true, installed: true},
		{name: "is replaced by another", offersCopies: true, refetch: 1},
		{name: "is moved aside by a reset", offersLog: true, reset: 1, change: func(p shard.Placement, earlier ident.EntryID) shard.Placement {
			return p.Reset(1, swept, earlier)
		}},
		{name: "is given up", change: holders(1, other)},
		{name: "is fetched", offersCopies: true, change: holders(2, swept, other)},
		{name: "is rebuilt from the log", offersLog: true, change: holders(1, swept, other)},
	}
}

// scene is the cluster around the swept member at the end of a chapter. Nothing in it changes during a sweep.
type scene struct {
	chapter
	before *scene // nil: it is the one before the first chapter

	log   *history
	last  uint64       // of the log
	first uint64       // of the swept member's own log
	state *state.Store // the replicated state
	sums  map[int]state.Sum
	other *copies.Manager
	// sending makes parallel sweeps take turns, because other refuses a second transfer at a time.
	sending sync.Mutex
	// disk is that of the swept member before the chapter, and durable has what its copies had reported by then.
	disk    *simfs.FS
	durable map[int]uint64
}

// stage plays the chapters without faults, and returns their scenes.
func stage(t *testing.T) (scenes []*scene) {
	var g membership.Genesis
	for _, id := range []ident.MemberID{swept, other} {
		name := "m" + id.String()
		g.Members = append(g.Members, membership.Member{
			ID: id, Name: name, Incarnation: ident.Incarnation{byte(id)}, GRPCAddr: name + ":7001", HTTPAddr: name + ":7000", Role: membership.RoleVoter,
		})
	}
	log := &history{base: ident.EntryID{Term: 1, Index: 1}, term: 2}
	replicated := func() *state.Store {
		o := state.Options{FS: simfs.New(), Dir: "/state", Foreground: true}
		do(t, state.Create(o, state.Position{Applied: log.base, Conf: g.ConfState()}, func(b *state.Batch) error { return apply.Bootstrap(b, g.Roster()) }))
		store, err := state.Open(o)
		do(t, err)
		t.Cleanup(func() { do(t, store.Close()) })
		machine, err := apply.New(store)
		do(t, err)
		if len(log.entries) > 0 {
			do(t, machine.Apply([]*apply.Run{{Entries: log.entries}}))
		}
		return store
	}
	was := &scene{log: log, last: 1, first: 2, state: replicated()}
	disk, durable := simfs.New(), map[int]uint64{}
	var p shard.Placement
	for _, c := range chapters() {
		switch {
		case p.Version == 0:
			do(t, log.begin(shard.Placement{Version: 1, Shards: []shard.Shard{
				{Last: 127, Members: []ident.MemberID{swept, other}}, {Last: 255, Members: []ident.MemberID{other}},
			}}))
		case c.change != nil:
			log.place(c.change(p, ident.EntryID{Term: log.term, Index: was.last - 2}))
		}
		log.fill(3)
		s := &scene{
			chapter: c, before: was, log: log, last: log.last().Index, first: was.last + 1, state: replicated(),
			sums: map[int]state.Sum{}, disk: disk.Clone(), durable: maps.Clone(durable),
		}
		if c.installed {
			s.first = s.last + 1
		}
		view := s.state.NewView()
		var err error
		p, err = apply.Placement(view)
		do(t, err)
		for _, n := range p.HeldBy(swept) {
			s.sums[n], err = log.sum(view, n)
			do(t, err)
		}
		do(t, view.Close())
		if c.offersCopies {
			whole := &scene{log: log, last: s.last, first: log.base.Index + 1, state: s.state}
			s.other = newHolder(other, simfs.New(), whole, nil).Manager
			t.Cleanup(func() { do(t, s.other.Close()) })
			s.other.Round()
			s.other.Flush()
		}
		if err := s.play(disk, durable); err != nil {
			t.Fatalf("a copy %s, without faults: %v", c.name, err)
		}
		scenes, was = append(scenes, s), s
	}
	return scenes
}

// View, Entries, FirstIndex, AppliedBytes and WaitApplied implement copies.Replica.
func (s *scene) View() *state.View    { return s.state.NewView() }
func (s *scene) FirstIndex() uint64   { return s.first }
func (s *scene) AppliedBytes() uint64 { return 0 }

func (s *scene) Entries(lo, hi, _ uint64) ([]*pb.Entry, error) {
	if lo < s.first {
		return nil, fmt.Errorf("entry %d was dropped", lo)
	}
	return s.log.between(lo-1, min(hi-1, lo+1)), nil // two at a time, so that a copy commits several batches
}

func (s *scene) WaitApplied(context.Context, uint64) error { return errors.ErrUnsupported }

// readLog serves two entries at a time of a log that begins at first.
func (s *scene) readLog(first uint64, r peer.LogRequest) (peer.LogReply, error) {
	after := max(r.After, first-1)
	reply := peer.LogReply{Prev: ident.EntryID{Term: s.log.term, Index: after}, Voids: map[uint64][]byte{}}
	upto := min(r.Upto, s.last, after+2)
	if upto <= after {
		return reply, nil
	}
	reply.Entries = s.log.between(after, upto)
	view := s.View()
	voids, err := apply.Voids(view, after+1, upto+1)
	for index, void := range voids {
		reply.Voids[index] = void.Append(nil)
	}
	return reply, errors.Join(err, view.Close())
}

// holder is the copies of one process.
type holder struct {
	*copies.Manager
	fs      *simfs.FS
	scene   *scene
	durable map[int]uint64 // the highest durable index that was reported, by shard
}

func newHolder(self ident.MemberID, fs *simfs.FS, s *scene, durable map[int]uint64) *holder {
	h := &holder{fs: fs, scene: s, durable: durable}
	h.Manager = copies.New(copies.Options{
		FS: fs, Dir: copiesDir, Self: func() ident.MemberID { return self }, Cluster: func() ident.ClusterID { return ident.ClusterID{1} },
		Replica: func() (copies.Replica, error) { return h.scene, nil },
		Fetch: func(ctx context.Context, _ ident.MemberID, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
			if h.scene.other == nil {
				return peer.SnapshotHeader{}, nil, errors.New("connection refused")
			}
			h.scene.sending.Lock()
			defer h.scene.sending.Unlock()
			return receive(func(to peer.SnapshotSender) error { return h.scene.other.Send(ctx, r, to) })
		},
		Members: func() []ident.MemberID { return []ident.MemberID{swept, other} },
		ReadLog: func(_ context.Context, from ident.MemberID, r peer.LogRequest) (peer.LogReply, error) {
			switch {
			case from == self:
				return h.scene.readLog(h.scene.first, r)
			case h.scene.offersLog:
				return h.scene.readLog(h.scene.log.base.Index+1, r)
			}
			return peer.LogReply{}, errors.New("connection refused")
		},
		Reserve: func() uint64 { return 0 }, Now: func() time.Time { return time.UnixMilli(1_765_000_000_000) },
		Foreground: true, Logger: slog.New(slog.DiscardHandler),
	})
	return h
}

// round is a round and a flush in scene s. It records what the copies report in between, as far as the power lasts.
func (h *holder) round(s *scene) {
	h.scene = s
	var reports []peer.CopyReport
	if s.other != nil {
		reports = s.other.Reports()
	}
	h.Reported(other, reports)
	for _, step := range []func(){h.Round, h.Flush} {
		if step(); h.fs.Off() {
			return
		}
		for _, r := range h.Reports() {
			h.durable[r.Shard] = max(h.durable[r.Shard], r.Durable)
		}
	}
}

// converge runs rounds in scene s until the copies are as they should be, and done reports true.
func (h *holder) converge(s *scene, done func() bool) (err error) {
	for range copyRounds {
		if h.round(s); h.fs.Off() {
			return errors.New("the power is off")
		}
		err = h.converged(s)
		if err == nil && done() {
			return nil
		}
	}
	if err == nil {
		err = errors.New("the old copy still serves")
	}
	return fmt.Errorf("after %d rounds: %w", copyRounds, err)
}

// converged returns an error unless the member has a durable copy with the right digest of each of its shards, and no other.
func (h *holder) converged(s *scene) error {
	reports := h.Reports()
	if len(reports) != len(s.sums) || slices.ContainsFunc(reports, func(r peer.CopyReport) bool { return r.Durable != s.last }) {
		_, own := copies.Status(h.Manager)
		return fmt.Errorf("the copies are %+v, want %d that are durable at index %d", own, len(s.sums), s.last)
	}
	for n, sum := range s.sums {
		if err := hasSum(h.Manager, n, s.last, sum); err != nil {
			return err
		}
	}
	for n := range h.durable {
		if _, held := s.sums[n]; !held {
			if _, err := h.fs.Stat(copiesDir + "/" + strconv.Itoa(n)); err == nil {
				return fmt.Errorf("the copy of shard %d was given up, and is still on the disk", n)
			}
		}
	}
	return nil
}

// play runs a process that starts before the chapter, and stops when its copies have converged after it.
func (s *scene) play(fs *simfs.FS, durable map[int]uint64) error {
	h := newHolder(swept, fs, s.before, durable)
	defer func() { _ = h.Close() }() // the boot that follows finds what a failed close has lost
	h.round(s.before)
	done := func() bool { return true }
	if s.refetch != 0 {
		done = h.Refetch(s.refetch)
	}
	return h.converge(s, done)
}

// boot starts on what a fault has left. Before any log or other member can help, each copy must have what it has reported as
// durable. Then the copies must converge.
func (s *scene) boot(fs *simfs.FS, durable map[int]uint64) error {
	h := newHolder(swept, fs, s, durable)
	defer func() { _ = h.Close() }() // as in play
	if _, err := h.Newest(); err != nil {
		return fmt.Errorf("open the copies: %w", err)
	}
	found := map[int]uint64{}
	for _, r := range h.Reports() {
		found[r.Shard] = r.Applied
	}
	for n, index := range durable {
		_, held := s.sums[n]
		_, heldBefore := s.before.sums[n]
		switch {
		case !held, found[n] >= index:
		case !heldBefore && index == s.durable[n]: // it was reported by a copy that an earlier chapter has given up
		case n == s.reset && index == s.durable[n] && s.keptAside(fs) == nil:
		default:
			return fmt.Errorf("the copy of shard %d is at index %d, and had reported %d as durable", n, found[n], index)
		}
	}
	if !s.installed && !s.before.installed {
		h.round(s.before) // the replicated state is flushed less often than copies, so a crash can set it back
	}
	if err := h.converge(s, func() bool { return true }); err != nil || s.reset == 0 {
		return err
	}
	return s.keptAside(fs)
}

// keptAside returns an error unless the copy from before the reset is in its place for an operator, with all that it had.
func (s *scene) keptAside(fs *simfs.FS) error {
	dir := fmt.Sprintf("%s/kept/%d-before-%d", copiesDir, s.reset, s.before.last+1)
	store, err := state.Open(state.Options{FS: fs.Clone(), Dir: dir, Foreground: true})
	if err != nil {
		return fmt.Errorf("open the copy from before the reset: %w", err)
	}
	if at := store.Position(); at.Applied.Index != s.before.last || apply.CopySum(at.Digest) != s.before.sums[s.reset] {
		err = fmt.Errorf("the copy from before the reset is at index %d, or has the wrong digest; want index %d", at.Applied.Index, s.before.last)
	}
	return errors.Join(err, store.Close())
}

// remember returns the boots for what the copies have reported so far.
func (s *scene) remember(durable map[int]uint64) func() boot {
	return func() boot {
		durable := maps.Clone(durable)
		return func(fs *simfs.FS) error { return s.boot(fs, durable) }
	}
}

// eachChapter runs sweep as a subtest for each chapter.
func eachChapter(t *testing.T, sweep func(t *testing.T, what string, s *scene)) {
	t.Parallel()
	for _, s := range stage(t) {
		t.Run(s.name, func(t *testing.T) { sweep(t, "a copy "+s.name, s) })
	}
}

// Whatever a power loss leaves of a copy has all that the copy has reported as durable, and converges to the right digest.
func TestCopies_CrashEverywhere(t *testing.T) {
	testenv.Slow(t)
	eachChapter(t, func(t *testing.T, what string, s *scene) {
		crashPrepared(t, what, s.disk, func(t *testing.T, fs *simfs.FS) func() boot {
			durable := maps.Clone(s.durable)
			if err := s.play(fs, durable); err != nil && !fs.Off() {
				t.Fatal(err)
			}
			return s.remember(durable)
		})
	})
}

// After a failed call of the disk, the copies converge without a restart, and what they report as durable is durable.
func TestCopies_FailEverywhere(t *testing.T) {
	testenv.Slow(t)
	eachChapter(t, func(t *testing.T, what string, s *scene) {
		failPrepared(t, what, s.disk, withReads(), func(t *testing.T, fs *simfs.FS, p *trap) func() boot {
			durable := maps.Clone(s.durable)
			if err := s.play(fs, durable); err != nil {
				t.Errorf("%s: %s: without a restart: %v", what, p, err)
			}
			return s.remember(durable)
		})
	})
}
