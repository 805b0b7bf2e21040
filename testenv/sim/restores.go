package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// With Options.Restore, a run begins with the backup of a former cluster, and the first index of its log is far above 1.
// Power fails while one member copies the backup and the others fetch it.
// Members of the former cluster, and readers of its feed, are refused.

var (
	formerGenesis = membership.Genesis{Members: []membership.Member{{
		ID: 1, Name: "former", Incarnation: ident.Incarnation{1}, GRPCAddr: "former:1", HTTPAddr: "former:2", Role: membership.RoleVoter,
	}}}
	// formerEntry is the last entry of the former cluster. Its item is one that the clients of every run use.
	formerEntry = &pb.Entry{Term: proto.Uint64(1), Index: proto.Uint64(firstIndex + 1), Data: command.EncodeWrites(ident.MakeStamp(epoch.UnixMilli()), [][]byte{
		command.EncodeWrite(command.Write{Records: []command.Record{
			command.Item{Collection: command.DefaultCollection, ID: itemName(0), Attrs: []byte(`{"op":0}`)},
			command.Signal{Collection: command.DefaultCollection, Item: itemName(0), Type: "view", User: "former", Milli: 1000},
			command.HardNeg{Collection: command.DefaultCollection, Item: itemName(0), User: userName(0), Hide: true},
		}}),
	})}
)

// SaveFormer saves a backup of the former cluster in dir.
func SaveFormer(ctx context.Context, dir string) (_ *restore.Backup, err error) {
	fs := simfs.New()
	o := state.Options{FS: fs, Dir: "/state", Foreground: true, CacheBytes: 1 << 20}
	at := state.Position{Applied: ident.EntryID{Term: 1, Index: firstIndex}, Conf: formerGenesis.ConfState()}
	if err := state.Create(o, at, func(b *state.Batch) error { return apply.Bootstrap(b, formerGenesis.Roster()) }); err != nil {
		return nil, err
	}
	store, err := state.Open(o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	machine, err := apply.New(store)
	if err != nil {
		return nil, err
	}
	if err := machine.Apply([]*apply.Run{{Entries: []*pb.Entry{formerEntry}}}); err != nil {
		return nil, err
	}
	stager, err := snapshot.NewStager(snapshot.StagerOptions{FS: fs, Dir: "/artifacts", Cluster: formerGenesis.ClusterID(), Self: 1, Store: store, Foreground: true})
	if err != nil {
		return nil, err
	}
	defer stager.Close()
	lease, err := stager.Lend(0, formerEntry.GetIndex())
	if err != nil {
		return nil, err
	}
	defer lease.Close(true)
	if _, err := backup.Save(ctx, backup.Dir{Path: dir}, lease.Snapshot("former", "1"), leased{lease}, epoch, func(backup.Progress) {}); err != nil {
		return nil, err
	}
	return restore.Open(ctx, dir)
}

// leased gives the files of a snapshot.
type leased struct{ *snapshot.Lease }

func (l leased) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	var b bytes.Buffer
	err := l.WriteFile(ctx, f.Name, &b)
	return io.NopCloser(&b), err
}

// restoreFormer makes the reference from the backup.
func (o *oracle) restoreFormer(opts state.Options, g membership.Genesis) (state.Position, error) {
	entry, err := command.Decode(formerEntry.GetData())
	if err != nil {
		return state.Position{}, err
	}
	records, _ := entry.Writes.Next()
	if w := o.model.write(entryID(formerEntry), records); len(w.refused) > 0 {
		return state.Position{}, fmt.Errorf("the model refuses the entry of the former cluster: %+v", w)
	}
	return o.c.opts.Restore.Create(context.Background(), opts, g, "/shards")
}

// restoreOptions gives the backup to the first member, and in every other run to all of them. They keep it when they lose
// their disks.
func (m *member) restoreOptions() bootstrap.RestoreOptions {
	open := func(_ context.Context, oldData func() (map[string][]restore.OldData, error)) (*restore.Backup, error) {
		if m.id != uint64(bootstrap.FirstMember) {
			m.c.violated("member %d opens the backup, although the first member has one too", m.id)
		}
		_, err := oldData()
		return m.c.opts.Restore, err
	}
	return bootstrap.RestoreOptions{Requested: m.id == uint64(bootstrap.FirstMember) || m.c.number%2 == 0, Open: open}
}

// cutRestore takes the power away while a member copies the backup or fetches the result, or soon after.
func (m *member) cutRestore() {
	if len(m.dir.Member().Groups) == 0 && !m.c.healed && m.c.chance(0.5) {
		m.disk.CutPowerAt(1 + m.c.rng.IntN(150))
		m.c.sometimes("power cut during a restore")
	}
}

// refuseFormer: a member of the former cluster that connects to m is refused.
func (m *member) refuseFormer(hello peer.Hello) {
	if m.c.opts.Restore == nil {
		return
	}
	hello.Cluster = formerGenesis.ClusterID()
	if _, refusal := m.process.Handler().Hello(hello); refusal == nil || refusal.Reason != peer.ReasonWrongCluster {
		m.c.violated("member %d answers a member of the former cluster with %v", m.id, refusal)
	}
	m.c.sometimes("former member refused")
}

// refuseFormer: who has read the feed of the former cluster cannot continue it at m: other changes follow.
func (f *consumers) refuseFormer(m *member) {
	if f.c.opts.Restore == nil {
		return
	}
	here, cancel := context.WithCancel(context.Background())
	cancel()
	after := change.Position{History: change.HistoryOf(formerGenesis.ClusterID(), ident.History{}), Index: formerEntry.GetIndex(), Record: change.Whole}
	_, err := f.source(m).Open(here, changefeed.Query{After: after.String(), Limit: 1})
	if _, other := errors.AsType[*changefeed.HistoryError](err); !other && !m.damaged && m.trouble == nil {
		f.c.violated("the feed of member %d after position %s of the former cluster: %v", m.id, after, err)
	}
	f.c.sometimes("former position refused")
}
