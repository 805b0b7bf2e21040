package recovery

import (
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// erasuresPerEntry keeps an erase entry at about the size of a large write.
const erasuresPerEntry = 8192

// CanErase reports whether every member can apply an erase entry.
func (s Extent) CanErase() bool { return s.Features.Has(ident.CapDated) }

// Tombstones returns the salt of the user hashes and the user deletions in this member's state, even if its replica is
// quarantined.
func (r *Recoverer) Tombstones() (salt entity.Salt, users entity.Erasures, err error) {
	err = r.readState(func(view *state.View) (err error) {
		salt, _, err = apply.Salt(view)
		if err != nil {
			return err
		}
		users, err = apply.Erasures(view, 0)
		return err
	})
	return salt, users, err
}

// missingErasures returns the deletions that a recovery must repeat: those among planned that this member's state lacks,
// and those that its shard replicas may lack.
func (r *Recoverer) missingErasures(planned entity.Erasures, now Extent) (missing entity.Erasures, err error) {
	if len(planned) > 0 && !now.CanErase() {
		return nil, api.BadField("erasures", "the cluster's log does not use the capability dated yet; make a new plan")
	}

	// If the log is lost, a shard replica that is behind the state skips the entries in between, including deletions.
	mayHaveLostLog := now.Quarantine != nil && now.Last.Index == now.Applied
	shardsMaySkip := mayHaveLostLog && len(now.Placement.Shards) > 0 && now.CanErase()
	if len(planned) == 0 && !shardsMaySkip {
		return nil, nil
	}

	err = r.readState(func(view *state.View) (err error) {
		missing, err = apply.MissingErasures(view, planned)
		if err != nil || !shardsMaySkip {
			return err
		}

		own, err := apply.Erasures(view, 0)
		missing = entity.MergeErasures(missing, own)
		return err
	})
	return missing, err
}

// readState calls read with a view of the open state or, during a quarantine, of the state on disk.
func (r *Recoverer) readState(read func(*state.View) error) (err error) {
	maintainer := r.opts.Maintainer()
	if maintainer == nil {
		return lifecycle.ErrNoData
	}
	if o := maintainer.Sound(); o != nil {
		view := o.Store.NewView()
		defer closing.Into(&err, view)
		return read(view)
	}

	_, err = r.opts.Replica()
	if _, quarantined := errors.AsType[*lifecycle.QuarantinedError](err); !quarantined {
		return lifecycle.ErrInstalling
	}
	contents, err := datadir.Examine(r.opts.FS, r.opts.DataDir)
	if inspect.IsNone(err) {
		return errFilesMissing
	}
	if err != nil {
		return err
	}
	for _, g := range contents.Groups {
		if g.Group == 0 {
			return state.Inspect(r.opts.FS, g.StateDir, read)
		}
	}
	return lifecycle.ErrNoData
}

// appendErasures adds the entries that erase users to the frame of a recovery. lastWrite is as in command.Erase.
func (r *Recoverer) appendErasures(frame *wal.Frame, users entity.Erasures, lastWrite ident.Stamp) error {
	if len(users) == 0 {
		return nil
	}

	newestCopy, err := r.opts.Copies.Newest()
	if err != nil {
		return fmt.Errorf("open the copies of shards: %w", err)
	}
	appendEraseEntries(frame, command.Erase{Users: users, LastWrite: lastWrite}, newestCopy)
	return nil
}

// appendEraseEntries appends e to frame as committed entries, all after the index newestCopy. A shard replica can be
// ahead of the log, and skips the entries up to its own position.
func appendEraseEntries(frame *wal.Frame, e command.Erase, newestCopy uint64) {
	add := func(data []byte) {
		index := frame.HardState.GetCommit() + 1
		frame.Entries = append(frame.Entries, &pb.Entry{Type: pb.EntryNormal.Enum(), Term: frame.HardState.Term, Index: &index, Data: data})
		frame.HardState.Commit = new(index)
	}

	for frame.HardState.GetCommit() < newestCopy {
		add(nil)
	}
	for users := range slices.Chunk(e.Users, erasuresPerEntry) {
		add(command.EncodeErase(command.Erase{Users: users, LastWrite: e.LastWrite}))
	}
}

// lastWrite returns the latest stamp of the writes among entries, or 0 if there are none.
func lastWrite(entries []*pb.Entry) (latest ident.Stamp) {
	for _, e := range entries {
		if stamp, isWrite := command.StampOf(e.GetData()); isWrite && e.GetType() == pb.EntryNormal {
			latest = max(latest, stamp)
		}
	}
	return latest
}
