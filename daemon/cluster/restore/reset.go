package restore

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/state"
)

// errUnrepeatableReset means that the store lacks the log that separates the writes that a reset kept from those that it
// discarded. The shard is then restored with both.
var errUnrepeatableReset = errors.New("the reset cannot be repeated")

// unrepeatableResetsError lists the shards for which errUnrepeatableReset holds.
type unrepeatableResetsError struct{ shards []int }

func (e *unrepeatableResetsError) Error() string {
	return fmt.Sprintf("the resets of shards %v cannot be repeated", e.shards)
}

// createUndoingResets is like create, but starts again without the resets that cannot be repeated.
//
// The replicated state lets a resent signal count again if the placement says that a reset discarded it. So the state must
// not see such a reset at all, but only the state at the target shows which resets these are.
func (b attempt) createUndoingResets(ctx context.Context, o state.Options, g membership.Genesis, shardsDir string) (state.Position, error) {
	at, err := b.create(ctx, o, g, shardsDir)
	resets, ok := errors.AsType[*unrepeatableResetsError](err)
	if !ok {
		return at, err
	}

	if err := o.FS.RemoveAll(o.Dir); err != nil {
		return at, err
	}
	b.undone = resets.shards
	return b.create(ctx, o, g, shardsDir)
}

// undoResets rewrites the placements in entries, so that resets of the given shards discard nothing that those shards had
// under the placement saved.
func undoResets(entries []*pb.Entry, shards []int, saved shard.Placement) error {
	if len(shards) == 0 {
		return nil
	}

	for _, e := range entries {
		if e.GetType() != pb.EntryNormal {
			continue
		}
		entry, err := command.Decode(e.GetData())
		if err != nil {
			return fmt.Errorf("decode entry %d: %w", e.GetIndex(), err)
		}
		if entry.Kind != command.KindPlacement {
			continue
		}

		p, err := shard.Decode(entry.Placement)
		if err != nil {
			return fmt.Errorf("decode the placement in entry %d: %w", e.GetIndex(), err)
		}
		if len(p.Shards) != len(saved.Shards) {
			continue // The state refuses this placement.
		}
		for _, n := range shards {
			if s := &p.Shards[n-1]; s.From != (ident.EntryID{}) {
				s.From = saved.Shards[n-1].Begin()
			}
		}
		e.Data = command.EncodePlacement(p.Encode())
	}
	return nil
}
