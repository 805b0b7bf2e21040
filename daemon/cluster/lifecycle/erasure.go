package lifecycle

import (
	"cmp"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/wal"
)

const (
	// In the worst case an erasure rewrites the whole state, at about 10 ms of CPU time per MiB. To amortize
	// that, it is delayed a thousand times as long, not counting the first promptMiB.
	delayPerMiB = 10 * time.Second
	promptMiB   = 4
	// maxErasureDelay caps the delay so that the erasure can still finish within a day.
	maxErasureDelay = 20 * time.Hour

	// maxNamedFeeds limits the feeds listed in a status.
	maxNamedFeeds = 8
)

// ErasureDelay returns how long user deletions are batched before they are erased from stores with the given
// total size.
func (r Retention) ErasureDelay(bytes uint64) time.Duration {
	delay := time.Duration(max(bytes>>20, promptMiB)-promptMiB) * delayPerMiB
	return min(delay, maxErasureDelay, cmp.Or(r.ErasureStep(), maxErasureDelay))
}

// LogHolds returns the reasons why the entry at index is retained in o's log. o must be healthy.
func (s *supplier) LogHolds(o *Opening, index uint64) (holds []api.ErasureHold, err error) {
	if index < o.Log.FirstIndex() {
		return nil, nil
	}
	if last, sealed := o.Log.SegmentEnd(index); sealed {
		index = last
	}

	keeps := func(from uint64) bool { return from > 0 && from <= index }
	if keeps(s.forShards.Load()) {
		holds = append(holds, api.ErasureHold{Cause: api.HeldByShards})
	}
	if keeps(o.Stager.Announce()) || keeps(o.Stager.Followed()) || keeps(o.Stager.Wanted()) {
		holds = append(holds, api.ErasureHold{Cause: api.HeldBySnapshot})
	}

	feeds, err := s.feeds.Needing(o.Replica, s.opts.ClusterID, index)
	for _, name := range feeds[:min(len(feeds), maxNamedFeeds)] {
		holds = append(holds, api.ErasureHold{Cause: api.HeldByFeed, Name: name})
	}
	return holds, err
}

// ErasureStep returns the time allowed for each of the two steps that remove a deleted user from the log:
// sealing the segment that contains the deletion, and dropping it. The last third of EraseWithin is a safety
// margin.
func (r Retention) ErasureStep() time.Duration { return r.EraseWithin / 3 }

// erasable returns the index below which the log should be truncated to erase deleted users. deletion is the
// index of the latest user deletion. Segments up to that entry qualify only if all their entries are older
// than before, so slightly lagging members and consumers keep their log however often users are deleted.
//
// If the log has a single segment, erasable seals it once its first entry is that old. A log that is being
// retained for another reason therefore gets no extra segments, each of which would preallocate its full
// size.
func erasable(log *wal.Log, deletion uint64, before time.Time, maySeal bool) (keep uint64, err error) {
	first := log.FirstIndex()
	for keep = first; keep <= deletion; {
		last, sealed := log.SegmentEnd(keep)
		if !sealed {
			last = keep
		}
		written, err := writtenAt(log, last)
		switch {
		case err != nil || written.After(before):
			return keep, err
		case sealed:
			keep = last + 1
		case keep == first && maySeal:
			return keep, log.Seal()
		default:
			return keep, nil
		}
	}
	return keep, nil
}

// writtenAt returns the time of the last write at or before index, or zero if there is none.
func writtenAt(log *wal.Log, index uint64) (time.Time, error) {
	for ; index >= log.FirstIndex(); index-- {
		entries, err := log.Entries(index, index+1, 0)
		if err != nil {
			return time.Time{}, err
		}
		if stamp, ok := command.StampOf(entries[0].GetData()); ok && entries[0].GetType() == pb.EntryNormal {
			return time.UnixMilli(stamp.Millis()), nil
		}
	}
	return time.Time{}, nil
}
