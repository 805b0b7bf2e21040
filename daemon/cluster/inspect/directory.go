package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Directory is the data directory of a member as it was found: whole, broken or in use.
type Directory struct {
	Path string
	PID  int // the process that has it open; 0: none, or it is not visible from here
	// Findings are reasons not to start from the directory. Empty: there is none.
	Findings []Finding

	Identity datadir.Member // zero where the member file cannot be read
	Group    ident.GroupID
	Vote     datadir.Vote // zero where the votes cannot be read
	// Pending is the reason of the pending reseed, or of the permanent quarantine; empty: there is neither.
	Pending string

	// Log says that the log was read: Term, Last and Commit are known. State says so of the state: Applied,
	// Conf and Roster are. The state of a running member is what it last flushed.
	Log, State bool
	stateDir   string

	Term    uint64        // that it will not go back below
	Last    ident.EntryID // of the log
	Commit  uint64        // as far as the disk knows the log to be committed
	Applied ident.EntryID // of the state; a start applies the rest of what is committed
	Digest  state.Digest  // of the state at Applied; version 0: none is kept
	// LastIntact is the last entry that can still be read if the log is corrupt, and zero otherwise.
	LastIntact ident.EntryID
	// LastWritten is the log's last entry, readable or not. It is nil if corruption or an error hides where the log ends.
	LastWritten *ident.EntryID
	// Roster and Conf are the membership at the end of the log, committed or not. Those of another group
	// than 0 have no roster. If the state cannot be read, Roster is the newest one in the log, if any.
	Roster membership.Roster
	Conf   *pb.ConfState
	// Placement of the shards, at Applied.
	Placement shard.Placement
	// Features are those that the log uses at its end, committed or not.
	Features ident.Capabilities
	// LastWrite is the latest stamp of any write in the state or the log.
	LastWrite ident.Stamp
}

// Finding is one thing that is wrong. Codes are those of tidalctl explain.
type Finding struct {
	Code   string
	Detail string
}

// The codes of findings beside those of datadir.Code.
const (
	FindingLogCorrupt = "log_corrupt"
	FindingState      = "state_error"
	FindingUnreadable = "unreadable" // the disk, or a file beside, could not be read
	FindingNoGroup    = "no_group"   // the member holds no such group
)

// ReadDirectory reads the data directory at path, of which group says which group is meant, without
// changing anything: whole, broken or in use by the process pid. Of one in use the parts are read one after the other while
// they move. Errors: os.ErrNotExist where no member ever was, and those of the disk.
func ReadDirectory(fs vfs.FS, path string, group ident.GroupID, pid int) (Directory, error) {
	x, err := datadir.Examine(fs, path)
	if err != nil {
		return Directory{}, err
	}
	d := Directory{Path: path, PID: pid, Identity: x.Member, Group: group}
	for _, p := range x.Problems {
		d.find(cmp.Or(datadir.Code(p), FindingUnreadable), p.Error())
	}
	held := false
	for i, g := range x.Groups {
		if g.Group != group {
			continue
		}
		held, d.Vote = true, g.Vote
		if r := x.Reseeds[i]; r != nil {
			d.Pending = r.Reason
		}
		d.readGroup(fs, g)
	}
	if !held && x.Named && len(x.Problems) == 0 {
		d.find(FindingNoGroup, fmt.Sprintf("the member holds no group %s", group))
	}
	return d, nil
}

func (d *Directory) find(code, detail string) {
	d.Findings = append(d.Findings, Finding{code, detail})
}

func (d *Directory) readGroup(fs vfs.FS, g datadir.GroupContents) {
	d.stateDir = g.StateDir
	if err := d.readState(fs, g.StateDir); err != nil {
		// A running member removes tables while they are looked for: that is no damage.
		if d.PID == 0 {
			d.find(FindingState, err.Error())
		}
	} else {
		d.State = true
	}
	after, err := d.readLog(fs, g)
	if err != nil {
		d.find(FindingUnreadable, err.Error())
		return
	}
	if !d.Log {
		return
	}
	if !d.State {
		if roster := newestRoster(after); roster.Version > d.Roster.Version {
			d.Roster = roster
		}
		return
	}

	d.Commit = max(d.Commit, d.Applied.Index)
	d.Features |= FeaturesOf(after)
	if d.Conf, d.Roster, err = apply.Foresee(d.Conf, d.Roster, after); err != nil {
		d.find(FindingLogCorrupt, err.Error())
	}
	if d.Last.Index < d.Applied.Index && d.PID == 0 {
		d.find("committed_missing", fmt.Sprintf("the log ends at index %d, the state reflects index %d", d.Last.Index, d.Applied.Index))
	}
}

// VerifyState reads the whole state, of which ReadDirectory reads only a few keys, and adds a finding if it is corrupt. It
// skips a directory that is in use, because its files may be replaced meanwhile, and a state that was deleted to make
// room for a snapshot.
func (d *Directory) VerifyState(fs vfs.FS) {
	if !d.State || d.PID != 0 || d.Pending == "no_room" {
		return
	}
	if err := state.Inspect(fs, d.stateDir, integrity.VerifyView); err != nil {
		d.find(FindingState, err.Error())
	}
}

func (d *Directory) readState(fs vfs.FS, dir string) error {
	return state.Inspect(fs, dir, func(v *state.View) (err error) {
		pos := v.Position()
		d.Applied, d.Digest, d.Conf = pos.Applied, pos.Digest, pos.Conf
		d.LastWrite = max(d.LastWrite, pos.Stamp)
		if d.Roster, err = apply.Roster(v); err == nil {
			d.Placement, err = apply.Placement(v)
		}
		if err == nil {
			d.Features, err = apply.Features(v)
		}
		return err
	})
}

// readLog reads the log, and returns the changes of membership and features in it that the state does not reflect.
func (d *Directory) readLog(fs vfs.FS, g datadir.GroupContents) ([]*pb.Entry, error) {
	log := Log{Group: g.Group, Dir: g.LogDir}
	v, err := log.Verify(fs)
	if err != nil {
		return nil, err
	}
	if v.Damage != nil {
		d.find(FindingLogCorrupt, fmt.Sprintf("segment %s, offset %d: %s", v.Damage.Segment, v.Damage.Offset, v.Damage.Detail))
	}
	if v.Damage != nil && v.Damage.Kind == DamageLog {
		remains, err := log.Remains(fs)
		d.LastIntact, d.LastWritten = remains.LastIntact, remains.LastWritten
		if d.LastWritten != nil {
			// The term may be from a corrupt frame. A member stores its vote before any entry of that term.
			highestTerm := max(g.Vote.Term, d.LastIntact.Term, d.Applied.Term)
			d.LastWritten.Term = min(d.LastWritten.Term, highestTerm)
		}
		return nil, err
	}

	d.LastWritten = new(v.Recovered.Last)
	if v.Damage != nil {
		return nil, nil
	}
	hs := v.Recovered.HardState
	d.Log, d.Last, d.Term, d.Commit = true, v.Recovered.Last, max(hs.GetTerm(), g.Vote.Term), hs.GetCommit()
	changes, lastWrite, err := log.summarize(fs)
	if err != nil {
		return nil, err
	}
	d.LastWrite = max(d.LastWrite, lastWrite)

	var after []*pb.Entry
	for _, e := range changes {
		if e.GetIndex() > d.Applied.Index {
			after = append(after, e)
		}
	}
	return after, nil
}

// summarize returns the entries of the log that change the membership or the features, without those that a later frame
// overwrote, and the latest stamp of any write.
func (l Log) summarize(fs vfs.FS) (kept []*pb.Entry, lastWrite ident.Stamp, err error) {
	_, err = wal.Scan(fs, l.Dir, l.Group, func(f wal.FrameInfo) error {
		if len(f.Entries) == 0 {
			return nil
		}
		for n := len(kept); n > 0 && kept[n-1].GetIndex() >= f.Entries[0].ID.Index; n = len(kept) {
			kept = kept[:n-1]
		}
		for _, e := range f.Entries {
			if e.Type == pb.EntryNormal {
				entry, err := command.Decode(e.Data)
				lastWrite = max(lastWrite, entry.Stamp)
				isChange := entry.Kind == command.KindRoster || entry.Features != 0
				if err != nil || !isChange {
					continue
				}
			}
			kept = append(kept, cloneEntry(e))
		}
		return nil
	})
	return kept, lastWrite, err
}

// IsNone reports whether err says that no member ever was in a directory.
func IsNone(err error) bool { return errors.Is(err, os.ErrNotExist) }
