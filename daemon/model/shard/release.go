package shard

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Progress is the leader's view of one copy that the placement names.
type Progress struct {
	Member ident.MemberID
	// Removed is set if the member is no longer in the roster, and Responds if it receives the log.
	Removed, Responds bool
	// Reported is set if the member's last report had a healthy copy. Applied and Durable are from that report.
	Reported         bool
	Applied, Durable uint64
}

func (p Progress) usable() bool { return p.Responds && p.Reported }

// Log describes the leader's log. All fields are log indexes.
type Log struct {
	First   uint64 // the first entry
	Applied uint64 // the last entry that the replicated state reflects
	// Placed is at or after the entry of the placement in force. A copy that does not reflect it may have been deleted since
	// it was reported, although its member is to hold the shard again.
	Placed uint64
	// Released is the result of the previous call in this term, or 0.
	Released uint64
	// The log from Pace on is as long as the most advanced copy of a shard may lag. From Full on it has its maximum size,
	// and from Half on half of that. Each of them is First while the whole log is shorter.
	Pace, Half, Full uint64
}

// Pace is whether a shard takes writes.
type Pace uint8

// The paces.
const (
	InTime Pace = iota
	Behind      // its copies must first apply the writes that are in the log
	Lost        // it has too few copies, and the log cannot make up for them
)

// KeepAll is a release index that lets no member drop an entry. It differs from 0, which means that the index is unknown.
const KeepAll = 1

// Verdict is what the leader concludes from the progress of all copies.
type Verdict struct {
	// Release is the last entry whose effects are on enough disks. Members drop no later entry, and a member that installs
	// a snapshot also fetches the later entries. 0: it is unknown, and members drop nothing.
	Release uint64
	// Refused has the shards that take no writes, by number; usually nil.
	Refused map[int]Pace
	// Laggards are the members whose copies have held the log back for so long that other members should take them over.
	Laggards []ident.MemberID
}

// Retain decides how much of the log the shards need. shards has the copies of each shard, and wanted is the number of
// copies that a shard should have.
//
// An entry is released only when every copy that the placement names has stored it, and these are at least wanted. So a copy
// whose member is away holds the log back like any other, until the placement replaces it. If no other member can take it
// over and the log is full, the shard refuses writes.
func Retain(shards [][]Progress, wanted int, log Log) Verdict {
	v := Verdict{Release: log.Applied}
	for i, copies := range shards {
		v.Release = min(v.Release, log.release(copies, wanted))
		if pace := log.pace(copies, wanted); pace != InTime {
			if v.Refused == nil {
				v.Refused = map[int]Pace{}
			}
			v.Refused[i+1] = pace
		}
		for _, c := range copies {
			if log.heldBy(c) && !slices.Contains(v.Laggards, c.Member) {
				v.Laggards = append(v.Laggards, c.Member)
			}
		}
	}
	return v
}

// release returns the last entry that one shard does not need.
func (l Log) release(copies []Progress, wanted int) uint64 {
	if !slices.ContainsFunc(copies, Progress.usable) {
		return KeepAll // the shard may have to be rebuilt from whatever the logs still have
	}
	index := l.Applied
	if len(copies) < wanted {
		index = l.Released
	}
	for _, c := range copies {
		if !c.usable() || c.Applied < l.Placed {
			index = min(index, l.Released)
		}
		if c.usable() {
			index = min(index, c.Durable)
		}
	}
	return index
}

// pace returns whether one shard takes writes.
func (l Log) pace(copies []Progress, wanted int) Pace {
	var newest uint64
	current := 0 // copies for which a log of the maximum size is enough
	for _, c := range copies {
		if c.usable() {
			newest = max(newest, c.Applied)
			if c.Applied+1 >= l.Full {
				current++
			}
		}
	}
	switch {
	case !slices.ContainsFunc(copies, func(c Progress) bool { return !c.Removed }):
		return Lost
	case newest > 0 && newest+1 < l.Pace:
		return Behind
	case current < wanted && l.exceeds(l.Full, l.Released):
		return Lost
	}
	return InTime
}

// heldBy reports whether a copy has held the log back for too long. A member that responds gets more time than one that is
// away, because it may be fetching a large copy.
func (l Log) heldBy(c Progress) bool {
	switch {
	case !c.Responds:
		return l.exceeds(l.Half, l.Released)
	case c.Reported:
		return l.exceeds(l.Full, c.Applied)
	}
	return l.exceeds(l.Full, max(l.Released, l.Placed))
}

// exceeds reports whether the log has entries after index that lie before mark.
func (l Log) exceeds(mark, index uint64) bool { return max(l.First-1, index) < mark-1 }
