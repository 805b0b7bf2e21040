package data

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// stagePoll is how often the request for a snapshot is repeated while the snapshot is made, or while the member is
// busy.
const stagePoll = 50 * time.Millisecond

// Backups offers the copies of shards on this member, and their log. copies.Backups implements it.
type Backups interface {
	Stage(ctx context.Context, number int, least uint64) (*snapshot.Lease, error)
	Staged(id snapshot.ID) (*snapshot.Lease, error)
	Replica() (copies.Replica, error)
}

// Snapshot returns the files of this member's state, with everything that was acknowledged before the call. They are
// offered for some minutes. It returns when they are made and summed, or with ctx.
//
// In a cluster with shards, of must name a part: state, shard-N, or log-N for the log after index N. See backup.Join. Every
// cluster offers log-N, and log for the end of the log, without entries. maxBytes is only for these two, see logAfter.
//
// Errors: *api.Problem, *api.NotFoundError, those of a linearizable read.
func (d *Data) Snapshot(ctx context.Context, of string, maxBytes int64) (api.Snapshot, error) {
	number, isShard := backup.NumberOf(of, backup.PartShard)
	after, isLog := backup.NumberOf(of, backup.PartLog)
	isLog = isLog || of == backup.PartLog
	switch {
	case of != "" && of != backup.PartState && !isShard && !isLog:
		return api.Snapshot{}, api.BadField("of", "is %q; expected state, shard-NUMBER, log or log-INDEX", of)
	case maxBytes > 0 && !isLog:
		return api.Snapshot{}, api.BadField("max_bytes", "is %d, but only the log can be read in pieces", maxBytes)
	}
	end, err := d.logEnd(ctx)
	p, least := end.placement, end.Applied.Index
	var s api.Snapshot
	switch {
	case err != nil:
		return s, err
	case of == backup.PartLog:
		return d.logAfter(ctx, end, least, maxBytes)
	case isLog:
		return d.logAfter(ctx, end, after, maxBytes)
	case of == "" && p.Version > 0:
		return s, needsParts()
	case of != "" && p.Version == 0, isShard && (number < 1 || number > uint64(len(p.Shards))):
		return s, api.BadField("of", "is %q, and this cluster has %d shards", of, len(p.Shards))
	case isShard:
		if s, err = d.stage(ctx, func() (*snapshot.Lease, error) { return d.opts.Backups.Stage(ctx, int(number), least) }); err != nil {
			return s, api.NewProblem(api.CodeShardUnavailable, err.Error())
		}
	default:
		if s, err = d.stage(ctx, func() (*snapshot.Lease, error) { return d.opts.Member.Stage(least) }); err != nil {
			return s, err
		}
	}
	if of == "" { // the first sharded collection may be younger than the call
		if p, err = d.Shards.Placement(); p.Version > 0 {
			err = needsParts()
		}
	}
	s.History, s.Until = end.history, end.until
	s.Capabilities = end.features.Names()
	return s, cmp.Or(err, d.sameHistory(end))
}

func needsParts() error {
	return api.NewProblem(api.CodeSharded, "this cluster has shards, so its backup has several parts: save it with a tidalctl that is as new as the members")
}

// resetAfter returns an error if a shard began again after index: the log does not lead there from an earlier copy.
func resetAfter(p shard.Placement, index uint64) error {
	for i, s := range p.Shards {
		if s.First.Index > index {
			return api.NewProblem(api.CodeShardUnavailable, fmt.Sprintf("shard %d began at index %d, after the snapshot at index %d", i+1, s.First.Index, index))
		}
	}
	return nil
}

// stage calls lend until that has made a snapshot, and lists its files.
func (d *Data) stage(ctx context.Context, lend func() (*snapshot.Lease, error)) (api.Snapshot, error) {
	for {
		lease, err := lend()
		if err == nil {
			defer lease.Close(true)
			s := d.opts.Member.Status()
			return lease.Snapshot(s.Name, s.Version), nil
		}
		if errors.Is(err, snapshot.ErrClosed) {
			return api.Snapshot{}, api.NewProblem(api.CodeNotReady, err.Error()+"; try again in a moment")
		}
		_, behind := errors.AsType[*snapshot.BehindError](err)
		if !behind && !errors.Is(err, snapshot.ErrStaging) && !errors.Is(err, snapshot.ErrBusy) {
			return api.Snapshot{}, err
		}
		if !beat.Sleep(ctx, stagePoll) {
			return api.Snapshot{}, context.Cause(ctx)
		}
	}
}

// SnapshotFile returns the size of one file of a snapshot, and what writes it. Error: *api.NotFoundError, also of a
// snapshot that is no longer offered: another one has most of the same files.
func (d *Data) SnapshotFile(ctx context.Context, id, name string) (size int64, write func(io.Writer) error, err error) {
	raw, err := hex.DecodeString(id)
	if err != nil || len(raw) != len(snapshot.ID{}) {
		return 0, nil, api.BadField("id", "is %q; expected 32 hex digits", id)
	}
	if e, ok := archive.ParseEntries(name); ok && d.opts.Backups != nil {
		return d.logFile(ctx, id, snapshot.Entries(e))
	}
	for {
		lease, err := d.opts.Member.Staged(snapshot.ID(raw))
		if errors.Is(err, snapshot.ErrGone) && d.opts.Backups != nil {
			lease, err = d.opts.Backups.Staged(snapshot.ID(raw))
		}
		switch {
		case errors.Is(err, snapshot.ErrGone), errors.Is(err, snapshot.ErrClosed):
			return 0, nil, &api.NotFoundError{What: "snapshot", Name: id}
		case errors.Is(err, snapshot.ErrBusy):
			if !beat.Sleep(ctx, stagePoll) {
				return 0, nil, context.Cause(ctx)
			}
			continue
		case err != nil:
			return 0, nil, err
		}
		for _, f := range lease.Snapshot("", "").Files {
			if f.Name == name {
				return f.Bytes, func(w io.Writer) error {
					defer lease.Close(true)
					return lease.WriteFile(ctx, name, w)
				}, nil
			}
		}
		lease.Close(true)
		return 0, nil, &api.NotFoundError{What: "file", Name: name}
	}
}
