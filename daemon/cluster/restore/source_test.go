package restore_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	sourceShards  = 3
	sourceHistory = "0123456789abcdef"
)

var sourceEpoch = time.Date(2026, 12, 25, 14, 0, 0, 0, time.UTC)

// source is a cluster that applies random entries one at a time, and records what it had after each. Backups and segments of it go
// to a store.
type source struct {
	t       testing.TB
	rand    *rand.Rand
	fs      vfs.FS
	now     time.Time
	off     time.Duration // how far the time of the log is ahead of now
	clock   ident.Clock
	history string // empty: sourceHistory
	padding string // of the attributes of items

	state     *state.Store
	machine   *apply.Machine
	roster    membership.Roster
	placement shard.Placement
	shards    [sourceShards]*state.Store
	copies    [sourceShards]*apply.Copy
	log       []*pb.Entry // from index 2 on
	voids     map[uint64]entity.Void
	past      map[uint64]*then

	store    backup.Dir
	files    map[string][]byte // by checksum
	ids      []string          // with which the ids of the next backups begin
	followed uint64            // the end of the last segment
	logged   bytes.Buffer      // by restores
}

// then is what a source had after one entry.
type then struct {
	stamp      time.Time // of the entry; zero: it has none
	replicated map[string]string
	shards     [sourceShards]state.Sum
}

func (s *source) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func newSource(t testing.TB, seed uint64) *source {
	g := genesisOf(2)
	s := &source{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), fs: vfs.NewMem(), now: sourceEpoch, roster: g.Roster(), followed: 1,
		voids: map[uint64]entity.Void{}, past: map[uint64]*then{}, store: backup.Dir{Path: t.TempDir()}, files: map[string][]byte{},
	}
	s.state = s.create("/state", ident.EntryID{Term: 1, Index: 1}, func(b *state.Batch) error { return apply.Bootstrap(b, s.roster) })
	var err error
	s.machine, err = apply.New(s.state)
	s.must(err)
	s.remember(time.Time{})
	return s
}

func (s *source) create(dir string, at ident.EntryID, fill func(*state.Batch) error) *state.Store {
	o := options(s.fs, dir)
	s.must(state.Create(o, state.Position{Applied: at, Conf: genesisOf(2).ConfState()}, fill))
	store, err := state.Open(o)
	s.must(err)
	s.t.Cleanup(func() { s.must(store.Close()) })
	return store
}

func (s *source) last() uint64 { return uint64(len(s.log) + 1) }

// data returns the primary keys of a replicated state with their values, except for those that a restore replaces.
func data(v *state.View) (map[string]string, error) {
	all := map[string]string{}
	it := v.Iter([]byte{0}, []byte{0xff})
	for ok := it.First(); ok; ok = it.Next() {
		if _, primary := entity.SumOf(it.Key()); primary {
			all[string(it.Key())] = string(it.Value())
		}
	}
	delete(all, string(entity.RosterKey()))
	delete(all, string(entity.PlacementKey()))
	maps.DeleteFunc(all, func(key, _ string) bool { return key[0] == entity.ForgottenKey()[0] })
	return all, it.Close()
}

func (s *source) remember(stamp time.Time) {
	view := s.state.NewView()
	replicated, err := data(view)
	s.must(errors.Join(err, view.Close()))
	now := &then{stamp: stamp, replicated: replicated}
	for i, store := range s.shards {
		if store != nil {
			now.shards[i] = apply.CopySum(store.Position().Digest)
		}
	}
	s.past[s.last()] = now
}

// commit applies the next entry. A shard that begins with it is made from the log, as a member does.
func (s *source) commit(kind pb.EntryType, payload []byte, stamp time.Time) {
	index := s.last() + 1
	e := &pb.Entry{Term: new(uint64(2)), Index: &index, Type: &kind, Data: payload}
	s.log = append(s.log, e)
	s.must(s.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}))
	view := s.state.NewView()
	schemas, errSchemas := apply.LoadSchemas(view)
	voids, errVoids := apply.Voids(view, index, index+1)
	p, err := apply.Placement(view)
	s.must(errors.Join(errSchemas, errVoids, err, view.Close()))
	s.voids[index], s.placement = voids[index], p
	for i, x := range p.Shards {
		if x.First.Index == index {
			s.shards[i] = s.create(fmt.Sprint("/shard", i, "-", index), x.Begin(), func(*state.Batch) error { return nil })
			s.copies[i], err = apply.NewCopy(s.shards[i])
			s.must(err)
		}
		if entries := s.log[s.shards[i].Position().Applied.Index-1:]; len(entries) > 0 {
			var effects []apply.Effect // They are not routed by package feeder, so that the source can judge that.
			for _, e := range entries {
				s.must(apply.Effects(e, s.voids[e.GetIndex()], schemas, func(slot int, effect apply.Effect) {
					if slot == apply.AllSlots || p.Of(byte(slot)) == i+1 {
						effects = append(effects, effect)
					}
				}))
			}
			s.must(s.copies[i].Apply(effects, schemas, s.state.Position().Applied))
		}
	}
	s.remember(stamp)
}

func (s *source) write(records ...command.Record) {
	s.now = s.now.Add(time.Duration(1+s.rand.IntN(900)) * time.Millisecond)
	write := command.EncodeWrite(command.Write{Records: records})
	at, doubt := s.now.Add(s.off), ident.Exact
	if s.off > 0 || s.clock.Last().Millis() > s.now.UnixMilli() {
		doubt = ident.MayDiffer
	} else if s.off < 0 {
		doubt = ident.MayBeLater
	}
	s.commit(pb.EntryNormal, command.EncodeWrites(s.clock.NextInDoubt(at, doubt), [][]byte{write}), s.now)
}

func (s *source) collection(name string, signals string) command.Record {
	schema, _, err := record.Schema([]byte(`{"half_life":"168h","signals":{"view":{"weight":1}` + signals + `}}`))
	s.must(err)
	return command.Collection{Name: name, Schema: schema, Sharded: name != "plain"}
}

// writes appends n entries with random records. Many are void: their collection or signal does not exist yet, or their key was used.
func (s *source) writes(n int) {
	one := func(of ...string) string { return of[s.rand.IntN(len(of))] }
	for range n {
		var records []command.Record
		for range 1 + s.rand.IntN(6) {
			c, id, user := one(command.DefaultCollection, "plain", "parts", "parts", "late"), fmt.Sprint("i", s.rand.IntN(30)), one("ann", "bob")
			signal := command.Signal{Collection: c, Item: id, Type: one("view", "view", "like"), Milli: 1000}
			var r command.Record = signal
			switch n := s.rand.IntN(20); {
			case n < 5:
				r = command.Item{Collection: c, ID: id, Attrs: fmt.Appendf(nil, `{"title":"Heat %d%s"}`, s.rand.IntN(100), s.padding)}
			case n < 7:
				r = command.Delete{Collection: c, ID: id}
			case n < 9:
				r = command.HardNeg{Collection: c, Item: id, User: user, Hide: true}
			case n < 10:
				r = command.DeleteUser{Collection: c, User: user}
			case n < 14:
				r = command.Keyed{Key: command.Key{Hash: [16]byte{1, byte(s.rand.IntN(8))}}, Record: signal}
			case n < 15 && (c == "plain" || c != command.DefaultCollection && s.placement.Version > 0):
				r = s.collection(c, one("", `,"like":{"weight":3}`))
			}
			records = append(records, r)
		}
		s.write(records...)
	}
}

// shard creates the shards and the first sharded collection.
func (s *source) shard() {
	s.commit(pb.EntryNormal, command.EncodePlacement(shard.New(sourceShards, []ident.MemberID{1, 2}, 2).Encode()), time.Time{})
	s.write(s.collection("parts", ""))
}

// reset lets a shard begin again with the writes after an index.
func (s *source) reset(number int, after uint64) {
	s.commit(pb.EntryNormal, command.EncodePlacement(s.placement.Reset(number, 1, ident.EntryID{Term: 2, Index: after}).Encode()), time.Time{})
}

// upkeep appends entries that are no writes: a new leader's, the activation of capabilities, and a member that joins.
func (s *source) upkeep() {
	s.commit(pb.EntryNormal, nil, time.Time{})
	s.commit(pb.EntryNormal, command.EncodeFeature(ident.Supported), time.Time{})
	n := len(s.roster.Members) + 1
	version := s.roster.Version
	s.roster = genesisOf(n).Roster()
	s.roster.Version = version + 1
	change, err := proto.Marshal(&pb.ConfChangeV2{
		Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(n))}}, Context: s.roster.Encode(),
	})
	s.must(err)
	s.commit(pb.EntryConfChangeV2, change, time.Time{})
}

func (s *source) stage(store *state.Store) api.Snapshot {
	stager, err := snapshot.NewStager(snapshot.StagerOptions{FS: s.fs, Dir: "/staged", Cluster: ident.ClusterID{1}, Self: 1, Store: store, Foreground: true})
	s.must(err)
	defer stager.Close()
	lease, err := stager.Lend(0, 0)
	s.must(err)
	defer lease.Close(true)
	shot := lease.Snapshot("m1", "1")
	for _, file := range shot.Files {
		var b bytes.Buffer
		s.must(lease.WriteFile(s.t.Context(), file.Name, &b))
		s.files[file.Sum] = b.Bytes()
	}
	return shot
}

// entries makes the file with the entries after an index.
func (s *source) entries(after uint64) api.Snapshot {
	entries := snapshot.Entries{After: after, Last: s.last()}
	from := func(lo, hi, _ uint64) ([]*pb.Entry, error) { return s.log[lo-2 : hi-2], nil }
	log, err := entries.Snapshot(s.t.Context(), from)
	s.must(err)
	var file bytes.Buffer
	_, err = entries.Write(s.t.Context(), from, &file)
	s.must(err)
	s.files[log.Files[0].Sum] = file.Bytes()
	return log
}

func (s *source) Open(_ context.Context, file api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(s.files[file.Sum])), nil
}

// save saves a full backup, with writes between its parts.
func (s *source) save() backup.Backup {
	shot := s.stage(s.state)
	if s.placement.Version > 0 {
		var parts []api.Snapshot
		for _, store := range s.shards {
			s.writes(s.rand.IntN(3))
			parts = append(parts, s.stage(store))
		}
		log := s.entries(shot.Index)
		log.ClusterID, log.Term = shot.ClusterID, shot.Term
		var err error
		shot, err = backup.Join(shot, parts, log)
		s.must(err)
	}
	if len(s.ids) > 0 {
		shot.ID, s.ids = s.ids[0]+strings.Repeat("f", 32-len(s.ids[0])), s.ids[1:]
	}
	shot.History, shot.Until = cmp.Or(s.history, sourceHistory), s.now.Add(min(s.off, 0))
	shot.Stamp, shot.StampInDoubt = time.UnixMilli(s.clock.Last().Millis()).UTC(), s.clock.Last().InDoubt()
	b, err := backup.Save(s.t.Context(), s.store, shot, s, s.now, func(backup.Progress) {})
	s.must(err)
	return b
}

// follow stores the segment with all entries after an index.
func (s *source) follow(after uint64) archive.Segment {
	file := s.entries(after).Files[0]
	s.now = s.now.Add(time.Millisecond)
	x := archive.Segment{History: cmp.Or(s.history, sourceHistory), After: after, Last: s.last(), Until: s.now.Add(min(s.off, 0)), Sum: file.Sum, Bytes: file.Bytes}
	s.must(archive.Put(s.t.Context(), s.store, x, bytes.NewReader(s.files[file.Sum])))
	s.followed = x.Last
	return x
}

// compare restores b for a cluster with so many members. It must have the data that the source had at that index.
func (s *source) compare(b *restore.Backup, members int) {
	s.t.Helper()
	want := s.past[b.Upto]
	fs := vfs.NewMem()
	o := options(fs, "/state")
	o.Logger = loggerTo(&s.logged)
	at, err := b.Create(s.t.Context(), o, genesisOf(members), "/shards")
	s.must(err)
	if at.Applied.Index != b.Upto+restore.Gap {
		s.t.Errorf("index %d: the cluster begins at %s", b.Upto, at.Applied)
	}

	var p shard.Placement
	s.must(state.Inspect(fs, "/state", func(v *state.View) (err error) {
		got, errData := data(v)
		if !maps.Equal(got, want.replicated) {
			s.t.Errorf("index %d: the replicated state differs; it has %d keys, and had %d", b.Upto, len(got), len(want.replicated))
		}
		p, err = apply.Placement(v)
		return errors.Join(errData, err, apply.Scrub(v, nil))
	}))
	if p.Version == 0 && want.shards != [sourceShards]state.Sum{} {
		s.t.Errorf("index %d: the shards are missing", b.Upto)
	}

	for n := 1; n <= len(p.Shards); n++ {
		s.must(state.Inspect(fs, fmt.Sprint("/shards/", n), func(v *state.View) error {
			if got := v.Position(); apply.CopySum(got.Digest) != want.shards[n-1] || got.Applied != at.Applied {
				s.t.Errorf("index %d: shard %d has %s at %s, and had %s", b.Upto, n, apply.CopySum(got.Digest), got.Applied, want.shards[n-1])
			}
			return apply.Scrub(v, nil)
		}))
	}
}
