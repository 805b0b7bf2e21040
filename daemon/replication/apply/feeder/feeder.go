// Package feeder applies the replicated log to shard replicas. It is the only path by which entries reach a
// replica, whether the replica is live, catching up from another member's log, or being restored from a
// backup.
//
// Each entry is decoded once for all replicas. A replica receives the records for its slots that took effect
// in the replicated state, and none from entries that it has already applied. It commits them in one batch,
// together with its new position. The caller supplies the entries and owns the stores.
package feeder

import (
	"cmp"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Copy is an open shard replica. Only one Feeder at a time may feed it.
type Copy struct {
	*apply.Copy
	Shard int // the number of the shard, from 1

	effects []apply.Effect // the current batch; reused for the next one
}

// Feeder applies entries to some copies. The first three fields are required.
type Feeder struct {
	Copies    []*Copy
	Placement shard.Placement
	// Schemas holds the collections as of the last entry or later, as returned by apply.LoadShardSchemas.
	Schemas apply.Schemas

	// Parallel is how many copies may apply their batches at the same time. If it is 0, they do so in order, on the caller's goroutine.
	Parallel int
	// MaxDeletions ends a batch after the entry that brings its item deletions, across all shards, to this
	// number. 0 means no limit.
	MaxDeletions uint64
	// SkipIdle leaves a copy at its position if the batch has no record for it, which saves a commit.
	SkipIdle bool
	// Done, if set, is called as soon as a copy has applied its batch or has failed to. Feed returns its result in place of err.
	// Calls for different copies may be concurrent.
	Done func(shard int, err error) error
}

// Feed applies entries as one batch, and returns how many it applied: all of them, unless MaxDeletions was
// reached. entries must be non-empty, consecutive and already applied to the replicated state. voids holds
// their void records by index. Every copy must already have all earlier entries that affect its shard.
//
// If an entry cannot be decoded, no copy changes. If a copy fails, the others still apply the batch, and Feed
// returns the first error.
func (f Feeder) Feed(entries []*pb.Entry, voids map[uint64]entity.Void) (fed int, err error) {
	defer func() {
		for _, c := range f.Copies {
			clear(c.effects) // Effects would keep their entries in memory.
			c.effects = c.effects[:0]
		}
	}()
	fed, err = f.route(entries, voids)
	if err != nil {
		return 0, err
	}
	last := entries[fed-1]
	return fed, f.commit(ident.EntryID{Term: last.GetTerm(), Index: last.GetIndex()})
}

// FeedFrom is like Feed, but reads the void records from replicated, a view of the replicated state that
// includes the entries.
func (f Feeder) FeedFrom(replicated *state.View, entries []*pb.Entry) (fed int, err error) {
	first := entries[0].GetIndex()
	voids, err := apply.Voids(replicated, first, first+uint64(len(entries)))
	if err != nil {
		return 0, err
	}
	return f.Feed(entries, voids)
}

// route collects the effects of entries for each copy, and returns the number of entries in the batch.
func (f Feeder) route(entries []*pb.Entry, voids map[uint64]entity.Void) (int, error) {
	var deletions uint64
	for i, e := range entries {
		index := e.GetIndex()
		err := apply.Effects(e, voids[index], f.Schemas, func(slot int, x apply.Effect) {
			if x.DeletesItem() {
				deletions++
			}
			owner := f.Placement.Of(byte(slot)) // It is not used for AllSlots.
			for _, c := range f.Copies {
				if (slot == apply.AllSlots || c.Shard == owner) && c.Applied() < index {
					c.effects = append(c.effects, x)
				}
			}
		})
		if err != nil {
			return 0, fmt.Errorf("read entry %d: %w", index, err)
		}
		if f.MaxDeletions > 0 && deletions >= f.MaxDeletions {
			return i + 1, nil
		}
	}
	return len(entries), nil
}

// commit applies each copy's collected effects. at is the batch's last entry.
func (f Feeder) commit(at ident.EntryID) (err error) {
	var others errgroup.Group
	others.SetLimit(f.Parallel)
	for _, c := range f.Copies {
		if c.Applied() >= at.Index || f.SkipIdle && len(c.effects) == 0 {
			continue
		}
		commit := func() error {
			err := c.Apply(c.effects, f.Schemas, at)
			if f.Done != nil {
				return f.Done(c.Shard, err)
			}
			return err
		}
		if f.Parallel > 0 {
			others.Go(commit)
		} else {
			err = cmp.Or(err, commit())
		}
	}
	return cmp.Or(err, others.Wait())
}
