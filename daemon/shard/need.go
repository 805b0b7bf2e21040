package shard

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/ident"
)

// Need is what the copies of shards need of the logs.
type Need struct {
	Index uint64 // the first entry that a copy needs; 0: there are no shards
	Lost  []int  // shards of which no copy has responded for long, so that Index does not increase
	// Silent are the shards of which no copy responds now. It is empty while the leader has no majority that receives its log:
	// then no voter can be left waiting.
	Silent    []int
	Placement Placement
}

// BehindError refuses a snapshot for now. The log of its consumer begins after the snapshot, which has nothing of the
// shards: entries that no copy has stored yet would be in fewer logs than before.
type BehindError struct{ Index, Need uint64 }

func (e *BehindError) Error() string {
	return fmt.Sprintf("copies of shards need the log from entry %d on, and the snapshot reflects entry %d: try again", e.Need, e.Index)
}

// LastCopyError refuses a snapshot to a member that may have the last copy of a shard on its disk. After the snapshot, its log
// would not have what that copy needs next.
type LastCopyError struct{ Shard int }

func (e *LastCopyError) Error() string {
	return fmt.Sprintf("no copy of shard %d responds, and the one on this member would be useless after a snapshot: "+
		"start its other members, restart this one, or promote a member with a longer log; "+
		"if that does not help, its items can be given up with tidalctl shards reset %d", e.Shard, e.Shard)
}

// Refuses returns why a member must not get a snapshot that reflects index; nil: it may. starved: it is a voter whose log ends
// before that of the leader begins. It has none of the entries that copies need, so nothing is lost with its log.
// But it may have the last copy of a shard: the leader's log may begin with a snapshot, while other logs have what that copy needs.
func (n Need) Refuses(index uint64, to ident.MemberID, starved bool) error {
	if n.Index == 0 || index < n.Index {
		return nil
	}
	if starved {
		return n.lastCopy(n.Silent, to)
	}
	if len(n.Lost) == 0 {
		return &BehindError{Index: index, Need: n.Index}
	}
	return n.lastCopy(n.Lost, to) // for the others, waiting forever would keep the cluster without a member
}

// lastCopy returns a *LastCopyError if a member holds one of these shards.
func (n Need) lastCopy(shards []int, to ident.MemberID) error {
	for _, number := range shards {
		if slices.Contains(n.Placement.Members(number), to) {
			return &LastCopyError{number}
		}
	}
	return nil
}
