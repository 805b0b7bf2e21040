package restore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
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
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

func genesisOf(members int) (g membership.Genesis) {
	for i := 1; i <= members; i++ {
		name := fmt.Sprint("m", i)
		g.Members = append(g.Members, membership.Member{
			ID: ident.MemberID(i), Name: name, Incarnation: ident.Incarnation{byte(i)}, GRPCAddr: name + ":1", HTTPAddr: name + ":2", Role: membership.RoleVoter, Capabilities: ident.Supported,
		})
	}
	return g
}

// former is the data of a cluster with two shards, and its backup.
type former struct {
	t       *testing.T
	fs      vfs.FS
	stores  []*state.Store // the replicated state, and then the shards
	machine *apply.Machine
	copies  []*apply.Copy
	log     []*pb.Entry       // from index 2 on
	files   map[string][]byte // by checksum
	backup  *restore.Backup
}

func (f *former) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// newFormer saves a backup with writes between all of its parts. The stores stay at its index.
func newFormer(t *testing.T) *former {
	f, g := &former{t: t, fs: simfs.New(), files: map[string][]byte{}}, genesisOf(2)
	for i := range 3 {
		o := options(f.fs, fmt.Sprint("/store", i))
		f.must(state.Create(o, state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: g.ConfState()}, func(b *state.Batch) error {
			if i > 0 {
				return nil
			}
			return apply.Bootstrap(b, g.Roster())
		}))
		store, err := state.Open(o)
		f.must(err)
		t.Cleanup(func() { f.must(store.Close()) })
		if f.stores = append(f.stores, store); i == 0 {
			f.machine, err = apply.New(store)
		} else {
			f.copies = append(f.copies, nil)
			f.copies[i-1], err = apply.NewCopy(store)
		}
		f.must(err)
	}
	schema, _, err := record.Schema([]byte(`{"half_life":"168h","signals":{"view":{"weight":1}}}`))
	f.must(err)
	f.commit(command.EncodePlacement(shard.New(2, []ident.MemberID{1, 2}, 2).Encode()))
	var parts []api.Snapshot
	for round := range 4 {
		f.write(command.Collection{Name: fmt.Sprint("c", round), Schema: schema, Sharded: true})
		f.write(command.DeleteUser{Collection: "c0", User: fmt.Sprint("u", round-1)})
		for i := range 8 {
			id := fmt.Sprint("i", i)
			signal := command.Signal{Collection: "c0", Item: id, Type: "view", Milli: 1000}
			f.write(signal, command.Item{Collection: fmt.Sprint("c", round), ID: id, Attrs: []byte(`{"title":"Heat"}`)},
				command.Signal{Collection: command.DefaultCollection, Item: id, Type: "view", Milli: 1000},
				command.HardNeg{Collection: "c0", Item: id, User: fmt.Sprint("u", round), Hide: true},
				command.Keyed{Key: command.Key{Hash: [16]byte{1, byte(i)}}, Record: signal}) // void after the first round
		}
		if round < len(f.stores) {
			parts = append(parts, f.stage(round))
		}
	}
	entries := snapshot.Entries{After: parts[0].Index, Last: uint64(len(f.log) + 1)}
	from := func(lo, hi, _ uint64) ([]*pb.Entry, error) { return f.log[lo-2 : hi-2], nil }
	log, err := entries.Snapshot(t.Context(), from)
	f.must(err)
	var file bytes.Buffer
	_, err = entries.Write(t.Context(), from, &file)
	f.must(err)
	f.files[log.Files[0].Sum], log.ClusterID, log.Term = file.Bytes(), parts[0].ClusterID, parts[0].Term
	all, err := backup.Join(parts[0], parts[1:], log)
	f.must(err)
	dir := t.TempDir()
	_, err = backup.Save(t.Context(), backup.Dir{Path: dir}, all, f, time.Now(), func(backup.Progress) {})
	f.must(err)
	f.backup, err = restore.Open(t.Context(), dir)
	f.must(err)
	return f
}

func options(fs vfs.FS, dir string) state.Options {
	return state.Options{FS: fs, Dir: dir, Foreground: true, CacheBytes: 1 << 20}
}

func (f *former) write(records ...command.Record) {
	f.commit(command.EncodeWrites(ident.MakeStamp(1765000000000+int64(len(f.log))), [][]byte{command.EncodeWrite(command.Write{Records: records})}))
}

// commit applies the next entry to all stores.
func (f *former) commit(data []byte) {
	id := ident.EntryID{Term: 3, Index: uint64(len(f.log) + 2)}
	e := &pb.Entry{Term: &id.Term, Index: &id.Index, Data: data}
	f.log = append(f.log, e)
	f.must(f.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}))
	view := f.stores[0].NewView()
	defer view.Close()
	schemas, err := apply.LoadSchemas(view)
	f.must(err)
	voids, err := apply.Voids(view, id.Index, id.Index+1)
	f.must(err)
	for i, c := range f.copies {
		var effects []apply.Effect
		f.must(apply.Effects(e, voids[id.Index], schemas, func(slot int, x apply.Effect) {
			if slot == apply.AllSlots || slot/128 == i {
				effects = append(effects, x)
			}
		}))
		f.must(c.Apply(effects, schemas, id))
	}
}

func (f *former) stage(i int) api.Snapshot {
	stager, err := snapshot.NewStager(snapshot.StagerOptions{FS: f.fs, Dir: "/staged", Cluster: ident.ClusterID{1}, Self: 1, Store: f.stores[i], Foreground: true})
	f.must(err)
	defer stager.Close()
	lease, err := stager.Lend(0, 0)
	f.must(err)
	defer lease.Close(true)
	s := lease.Snapshot("m1", "1")
	for _, file := range s.Files {
		var b bytes.Buffer
		f.must(lease.WriteFile(f.t.Context(), file.Name, &b))
		f.files[file.Sum] = b.Bytes()
	}
	return s
}

func (f *former) Open(_ context.Context, file api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(f.files[file.Sum])), nil
}

// restore does what the restorer of a cluster with so many members does.
func (f *former) restore(fs vfs.FS, members int) error {
	if err := fs.RemoveAll("/state"); err != nil {
		return err
	}
	_, err := f.backup.Create(f.t.Context(), options(fs, "/state"), genesisOf(members), "/shards")
	return err
}

// compare checks that a member has, after a power loss, what the former cluster had. It returns the placement.
func (f *former) compare(fs *simfs.FS) shard.Placement {
	f.t.Helper()
	fs = fs.Crash(simfs.Strict, 0)
	same := func(i int, v *state.View) error {
		got, want := v.Position(), f.stores[i].Position()
		if got.Applied != (ident.EntryID{Term: 1, Index: want.Applied.Index + restore.Gap}) ||
			apply.CopySum(got.Digest) != apply.CopySum(want.Digest) || got.Digest.Sums[entity.SumRows] == (state.Sum{}) {
			return fmt.Errorf("it has %s at %s, and had %s at %s", apply.CopySum(got.Digest), got.Applied, apply.CopySum(want.Digest), want.Applied)
		}
		return apply.Scrub(v, nil)
	}
	var p shard.Placement
	f.must(state.Inspect(fs, "/state", func(v *state.View) (err error) {
		p, err = apply.Placement(v)
		return errors.Join(err, same(0, v))
	}))
	for n := 1; n <= len(p.Shards); n++ {
		f.must(state.Inspect(fs, fmt.Sprint("/shards/", n), func(v *state.View) error { return same(n, v) }))
		if first := p.Shards[n-1].First; first.Index != 2 {
			f.t.Errorf("shard %d begins at %s: a member without a copy could make an empty one", n, first)
		}
	}
	return p
}

func TestShards_AreRestoredAtOneIndexAndPlacedOnAllMembers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newFormer(t)
	for _, members := range []int{1, 3, 5} {
		fs := simfs.New()
		f.must(f.restore(fs, members))
		p := f.compare(fs)
		for _, m := range genesisOf(members).Members {
			if held := p.HeldBy(m.ID); len(held) != 2 {
				t.Errorf("member %s of %d is to hold the shards %v, want both", m.ID, members, held)
			}
		}
	}
}

func TestShards_ARestoreBeginsAgainAfterAPowerLoss(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f, whole := newFormer(t), simfs.New()
	f.must(f.restore(whole, 1))
	_, changes := whole.Calls()
	for cut, crashes := changes, simfs.Crashes(); cut > 0; cut -= 11 {
		fs := simfs.New()
		fs.CutPowerAt(cut)
		err := f.restore(fs, 1)
		if fs = fs.Crash(crashes[cut%len(crashes)], uint64(cut)); err != nil {
			f.must(f.restore(fs, 1))
		}
		f.compare(fs)
	}
}

func TestShards_ABackupWithoutOneOfItsPartsIsRefused(t *testing.T) {
	t.Parallel()
	f := newFormer(t)
	all := f.backup.Files
	for part, want := range map[string]string{"shard-2": "lacks shard 2", "log": "0 files of the log", "state": "does not exist"} {
		f.backup.Files = slices.DeleteFunc(slices.Clone(all), func(x api.SnapshotFile) bool { return strings.HasPrefix(x.Name, part) })
		if err := f.restore(simfs.New(), 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %s: %v, want %q", part, err, want)
		}
	}
}

// A binary that knows no parts copies all files to one directory, and inspects that.
func TestShards_AnOlderBinaryFindsNoState(t *testing.T) {
	t.Parallel()
	f, fs := newFormer(t), vfs.NewMem()
	f.must(fs.MkdirAll("/state", 0o700))
	for _, file := range f.backup.Files {
		w, err := fs.Create("/state/"+file.Name, vfs.WriteCategoryUnspecified)
		f.must(err)
		_, err = w.Write(f.files[file.Sum])
		f.must(errors.Join(err, w.Close()))
	}
	if err := state.Inspect(fs, "/state", func(*state.View) error { return nil }); err == nil {
		t.Error("the files are a state, without the shards")
	}
}
