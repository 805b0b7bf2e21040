package recovery

import (
	"errors"
	"fmt"
	"os"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// continuation is how the log of a quarantined replica continues.
type continuation struct {
	term  uint64        // of the replica until then
	last  ident.EntryID // the last entry of the old log to keep; one that the state contains: none is
	frame wal.Frame     // follows that entry
	// end is the last index of the new log. A copy of a shard may reflect entries that the old log has lost. It would leave out
	// new writes with their indexes, so empty entries take these.
	end uint64
}

// replaceLog gives generation gen of the data of m a log that continues as c says. It returns the new generation.
//
//  1. verify the state, which stays
//  2. build a new log: the entries that the state or copies of shards lack, then the frame
//  3. if the old log is lost, let copies of shards continue without it
//  4. make the new log the current one: the one commit point
func (r *Recoverer) replaceLog(m *lifecycle.Maintainer, c continuation, gen datadir.Generation) (datadir.Generation, error) {
	files := r.opts.Dir.Group(0)
	var applied ident.EntryID
	var placement shard.Placement
	if err := state.Inspect(r.opts.FS, files.StateDir(gen), func(v *state.View) (err error) {
		if placement, err = apply.Placement(v); err != nil {
			return err
		}
		applied = v.Position().Applied
		return integrity.VerifyView(v)
	}); err != nil {
		return gen, fmt.Errorf("state: %w", err)
	}
	old, base := m.LogOptions(files.LogDir(gen)), applied
	if placement.Version > 0 { // copies, here and on other members, may be behind the state
		var err error
		if base, err = baseOf(old, applied); err != nil {
			return gen, err
		}
	}
	return files.ReplaceLog(func(dir string) error {
		options := m.LogOptions(dir)
		if err := wal.Create(options, base, &pb.HardState{Term: new(c.term), Commit: new(base.Index)}); err != nil {
			return err
		}
		log, _, err := wal.Open(options)
		if err != nil {
			return err
		}
		if c.last.Index > base.Index { // else the old log may be damaged
			err = copyLog(log, old, base, c.last.Index)
		}
		if err == nil {
			err = log.Append([]wal.Frame{c.frame}, true)
		}
		if err == nil {
			err = pad(log, c.frame.HardState, c.end)
		}
		if err == nil && base == applied {
			err = r.opts.Copies.Skip(applied, placement)
		}
		return errors.Join(err, log.Close())
	})
}

// baseOf returns the entry after which a log begins; applied if the log is lost, damaged, or does not contain that.
func baseOf(o wal.Options, applied ident.EntryID) (ident.EntryID, error) {
	log, _, err := wal.Open(o)
	if _, damaged := errors.AsType[*wal.CorruptError](err); damaged || errors.Is(err, os.ErrNotExist) {
		return applied, nil
	} else if err != nil {
		return applied, fmt.Errorf("open the log for the copies of shards: %w", err)
	}
	defer log.Close()
	if ok, _ := snapshot.Contains(log, applied); !ok { // an error says that it begins later
		return applied, nil
	}
	return log.Base(), nil
}

// pad appends empty, committed entries in the term of hs up to index end.
func pad(log *wal.Log, hs *pb.HardState, end uint64) error {
	const perFrame = 10_000
	for log.LastIndex() < end {
		last := min(end, log.LastIndex()+perFrame)
		f := wal.Frame{HardState: &pb.HardState{Term: hs.Term, Vote: hs.Vote, Commit: &last}}
		for i := log.LastIndex() + 1; i <= last; i++ {
			f.Entries = append(f.Entries, &pb.Entry{Type: pb.EntryNormal.Enum(), Term: hs.Term, Index: new(i)})
		}
		if err := log.Append([]wal.Frame{f}, true); err != nil {
			return err
		}
	}
	return nil
}

// copyLog appends the entries of another log that follow applied, up to index last.
func copyLog(to *wal.Log, other wal.Options, applied ident.EntryID, last uint64) error {
	from, _, err := wal.Open(other)
	if err != nil {
		return err
	}
	defer from.Close()
	if ok, err := snapshot.Contains(from, applied); err != nil {
		return err
	} else if !ok {
		return fmt.Errorf("the log does not contain entry %s, with which the state ends", applied)
	}
	for i := applied.Index + 1; i <= last; {
		entries, err := from.Entries(i, last+1, 1<<20)
		if err != nil {
			return err
		}
		if err := to.Append([]wal.Frame{{Entries: entries}}, true); err != nil {
			return err
		}
		i += uint64(len(entries))
	}
	return nil
}
