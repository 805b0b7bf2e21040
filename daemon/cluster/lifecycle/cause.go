package lifecycle

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"syscall"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Cause says what kind of damage put a replica in quarantine.
type Cause string

// The causes.
const (
	CauseDivergent        Cause = "divergent"          // its state is not what a majority of the voters has
	CauseStateError       Cause = "state_error"        // the state could not be read or written, or is not what was written
	CauseNoRoom           Cause = "no_room"            // the state was deleted to make room for a snapshot
	CauseUpgradeRequired  Cause = "upgrade_required"   // the log holds a record that this binary does not know
	CauseLogCorrupt       Cause = "log_corrupt"        // a bad record that is no torn write, a hole, a missing segment
	CauseLogWrite         Cause = "log_write"          // the log's writer failed: nothing more is acknowledged
	CauseCommittedMissing Cause = "committed_missing"  // the log ends before what the state holds
	CauseAmnesia          Cause = "amnesia"            // the disk went back in time, and the votes with it
	CauseVotesBehind      Cause = "votes_behind"       // the log knows a later term than the votes: an old copy
	CauseDuplicate        Cause = "duplicate_identity" // two processes run on copies of one disk
	CauseFormerHistory    Cause = "former_history"     // the cluster was recovered without this disk
	CauseForked           Cause = api.CauseForked      // the leader lacks entries that this replica has committed
	CauseAssertion        Cause = "assertion"          // the replica contradicted itself
)

// Conduct is what a replica in quarantine still does, as far as it could be opened. It never serves
// reads nor takes writes, and no other replica is made from it.
type Conduct struct {
	// Votes: it votes and acknowledges what its log has made durable: the log is sound.
	Votes bool
	// Applies: it continues to apply entries, so that states can still be compared.
	Applies bool
	// LastResort: it leads only if no other voter can, and transfers leadership to the first voter that has caught
	// up.
	LastResort bool
	// Heals: a reseed ends it, and begins automatically.
	Heals bool
}

// Conduct is the table of what quarantine means, by cause.
func (c Cause) Conduct() Conduct {
	switch c {
	case CauseDivergent:
		return Conduct{Votes: true, Applies: true, LastResort: true, Heals: true}
	case CauseStateError, CauseNoRoom:
		return Conduct{Votes: true, LastResort: true, Heals: true}
	case CauseUpgradeRequired: // the data is sound, the binary is old
		return Conduct{Votes: true, LastResort: true}
	case CauseLogCorrupt, CauseLogWrite, CauseCommittedMissing:
		return Conduct{Heals: true}
	}
	return Conduct{} // its votes or its code are in doubt, and no artifact helps against that
}

// stored reports whether a quarantine of this cause is kept on the disk. What a binary does not know, it finds again
// whenever it opens the log.
func (c Cause) stored() bool { return c.gravity() > gravityNone && c != CauseUpgradeRequired }

// gravity orders what can be decided about the data of a replica. A graver decision takes the place of a lesser one,
// never the reverse.
type gravity int

const (
	gravityNone    gravity = iota // the data is sound, and a reseed was requested
	gravityState                  // it serves nothing; its log is sound
	gravityLog                    // it neither votes nor acknowledges before an install
	gravityForever                // nor after one
)

func (c Cause) gravity() gravity {
	switch x := c.Conduct(); {
	case !slices.Contains(Causes(), c):
		return gravityNone
	case x.Votes:
		return gravityState
	case x.Heals:
		return gravityLog
	}
	return gravityForever
}

// Causes lists every cause.
func Causes() []Cause {
	return []Cause{
		CauseDivergent, CauseStateError, CauseUpgradeRequired, CauseLogCorrupt, CauseLogWrite, CauseCommittedMissing,
		CauseAmnesia, CauseVotesBehind, CauseDuplicate, CauseFormerHistory, CauseForked, CauseAssertion, CauseNoRoom,
	}
}

// stateError is an error of the state, whatever kind it is.
type stateError struct{ err error }

func (e *stateError) Error() string { return "state: " + e.err.Error() }
func (e *stateError) Unwrap() error { return e.err }

// causeOf sorts an error of opening or running a replica into the table of design 4.8. What was found
// says more than where.
func causeOf(err error) Cause {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.Cause
	}
	if stored, ok := errors.AsType[*storedError](err); ok {
		return stored.Cause
	}
	switch {
	case is[*command.UnknownKindError](err), is[*wal.VersionError](err), is[*durable.VersionError](err):
		return CauseUpgradeRequired
	case is[*wal.CorruptError](err):
		return CauseLogCorrupt
	case is[*replica.VotesBehindError](err):
		return CauseVotesBehind
	case is[*consensus.LostEntriesError](err):
		return CauseAmnesia
	case is[*consensus.ForkError](err):
		return CauseForked
	case is[*consensus.BootError](err), is[*datadir.LostGroupError](err):
		return CauseCommittedMissing
	case is[*stateError](err):
		return CauseStateError
	}
	if failed, ok := errors.AsType[*replica.FailedError](err); ok {
		switch failed.Stage {
		case replica.StageLog, replica.StageVotes:
			return CauseLogWrite
		case replica.StageMachine:
			return CauseAssertion
		}
		return CauseStateError
	}
	if is[*durable.CorruptError](err) { // the marker: which log is current is not known
		return CauseLogCorrupt
	}
	return CauseStateError
}

// ofDisk reports whether err is a failed call of the file system, which may succeed later. A missing file is damage.
func ofDisk(err error) bool {
	return is[syscall.Errno](err) && !errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrShortWrite)
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
