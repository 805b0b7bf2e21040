package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
)

// logEnd is a log position that includes every write acknowledged by a quorum before until.
type logEnd struct {
	state.Position
	placement shard.Placement
	features  ident.Capabilities
	history   string // see api.Snapshot
	until     time.Time
}

// logEnd finds the end of the log with a linearizable read, so it fails on a partitioned member.
func (d *Data) logEnd(ctx context.Context) (logEnd, error) {
	until := time.UnixMilli(d.opts.TimeReached().UnixMilli()).UTC()
	r, err := d.opts.Replica()
	if err == nil {
		err = d.await(ctx, r, Read{Linearizable: true})
	}
	if err != nil {
		return logEnd{}, err
	}
	end, err := d.appliedEnd(r)
	end.until = until
	return end, err
}

func (d *Data) appliedEnd(r Replica) (logEnd, error) {
	view := r.View()
	p, errPlacement := apply.Placement(view)
	roster, errRoster := apply.Roster(view)
	features, errFeatures := apply.Features(view)
	end := logEnd{Position: view.Position(), placement: p, features: features, history: roster.History.Name(d.opts.Member.Status().Cluster)}
	return end, errors.Join(errPlacement, errRoster, errFeatures, view.Close())
}

// sameHistory returns an error if the cluster has been recovered since end was determined, because data read
// in the meantime could belong to either history.
func (d *Data) sameHistory(end logEnd) error {
	r, err := d.opts.Replica()
	if err != nil {
		return err
	}
	now, err := d.appliedEnd(r)
	if err == nil && now.history != end.history {
		err = api.NewProblem(api.CodeNotReady, "the cluster was recovered while the snapshot was being taken; try again")
	}
	return err
}

// logAfter returns a snapshot that consists of the log from index after to end. If maxBytes is not 0, it
// stops at the entry that reaches that size, and the member retains the log after the index for the caller's
// next request. Otherwise the snapshot is part of a backup, whose shard replicas must not predate a reset.
func (d *Data) logAfter(ctx context.Context, end logEnd, after uint64, maxBytes int64) (api.Snapshot, error) {
	e := snapshot.Entries{After: after, Last: end.Applied.Index}
	from, err := d.logSource(e)
	if err != nil {
		return api.Snapshot{}, err
	}
	if err := resetAfter(end.placement, after); err != nil && maxBytes == 0 {
		return api.Snapshot{}, err
	}
	if maxBytes > 0 && d.opts.KeepLog != nil {
		d.opts.KeepLog(after + 1)
	}
	var stamp ident.Stamp
	s, err := e.Prefix(ctx, from, maxBytes, func(x *pb.Entry) {
		if found, ok := command.StampOf(x.GetData()); ok && x.GetType() == pb.EntryNormal {
			stamp = found
		}
	})
	if err != nil {
		return api.Snapshot{}, logError(e, err)
	}
	m := d.opts.Member.Status()
	s.ClusterID, s.Member, s.Version, s.History, s.Until = m.Cluster.String(), m.Name, m.Version, end.history, end.until
	if s.Index == e.Last {
		s.Capabilities = end.features.Names()
		s.Term, stamp = end.Applied.Term, end.Stamp
	} else { // The next entry may fall in the same millisecond, so only the previous one is known to be complete.
		s.Until = time.UnixMilli(min(max(stamp.Millis()-1, 0), end.until.UnixMilli())).UTC()
	}
	if stamp != 0 {
		s.Stamp, s.StampInDoubt = time.UnixMilli(stamp.Millis()).UTC(), stamp.InDoubt()
	}
	for _, x := range end.placement.Shards {
		s.ShardsBegan = max(s.ShardsBegan, x.First.Index)
	}
	d.listedLog.Store(&s)
	return s, d.sameHistory(end)
}

// logFile implements SnapshotFile for a snapshot returned by logAfter.
func (d *Data) logFile(ctx context.Context, id string, e snapshot.Entries) (size int64, write func(io.Writer) error, err error) {
	from, err := d.logSource(e)
	if err != nil {
		return 0, nil, err
	}
	// The request is usually for the most recently listed file, whose size is known without rereading the
	// entries.
	s := d.listedLog.Load()
	if s == nil || s.ID != id || s.Files[0].Name != e.Name() {
		made, err := e.Snapshot(ctx, from)
		if err != nil {
			return 0, nil, logError(e, err)
		}
		s = &made
	}
	if s.ID != id {
		return 0, nil, &api.NotFoundError{What: "snapshot", Name: id}
	}
	return s.Bytes, func(w io.Writer) error {
		_, err := e.Write(ctx, from, w)
		return err
	}, nil
}

// logSource returns a reader for the entries in e. It returns an *api.NotFoundError unless they have been
// applied and are still in the log.
func (d *Data) logSource(e snapshot.Entries) (snapshot.EntrySource, error) {
	if d.opts.Backups == nil {
		return nil, logError(e, raft.ErrCompacted)
	}
	r, err := d.opts.Backups.Replica()
	if err != nil {
		return nil, err
	}
	view := r.View()
	applied := view.Position().Applied.Index
	if err := view.Close(); err != nil {
		return nil, err
	}
	if e.After > e.Last || e.Last > applied || e.After < e.Last && e.After+1 < r.FirstIndex() {
		return nil, logError(e, raft.ErrCompacted)
	}
	return r.Entries, nil
}

func logError(e snapshot.Entries, err error) error {
	if errors.Is(err, raft.ErrCompacted) {
		return &api.NotFoundError{What: "log", Name: fmt.Sprintf("from index %d to %d", e.After, e.Last)}
	}
	return err
}
