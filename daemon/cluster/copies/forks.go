package copies

import (
	"context"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// recoveryPreamble is how many entries can precede the one with which a recovery begins its history: one that reserves
// indexes, and one that leaves a joint configuration.
const recoveryPreamble = 2

// lineage describes the members' logs from base to last.
//
// The forks come from the logs rather than from lost alone, because lost does not name histories, merges adjacent
// recoveries, and omits those of earlier releases.
func (o *Options) lineage(ctx context.Context, base, last ident.EntryID, lost entity.LostIndexes) (shard.Lineage, error) {
	starts, err := o.termStarts(ctx, base, last)
	if err != nil {
		return shard.Lineage{}, err
	}

	l := shard.Lineage{Terms: append([]ident.EntryID{base}, starts...)}
	for _, start := range starts { // Every recovery has a term of its own.
		history, err := o.historyBegunAt(ctx, start, last.Index)
		if err != nil {
			return shard.Lineage{}, err
		}
		if history != (ident.History{}) {
			// An interrupted recovery may have left entries that reserve indexes, but belong to no earlier history.
			l.Forks = append(l.Forks, shard.Fork{Index: lost.Floor(start.Index - 1), Next: history})
		}
	}
	return l, nil
}

// termStarts returns the first entry of each term that begins in (after, last]. Terms never decrease along a log, so it
// bisects the range instead of reading it.
func (o *Options) termStarts(ctx context.Context, after, last ident.EntryID) ([]ident.EntryID, error) {
	if after.Term == last.Term || after.Index >= last.Index {
		return nil, nil
	}
	if after.Index+1 == last.Index {
		return []ident.EntryID{last}, nil
	}

	middle, err := o.entryAt(ctx, after.Index+(last.Index-after.Index)/2)
	if err != nil {
		return nil, err
	}
	earlier, err := o.termStarts(ctx, after, middle)
	if err != nil {
		return nil, err
	}
	later, err := o.termStarts(ctx, middle, last)
	return append(earlier, later...), err
}

// entryAt returns the id of the entry at index, from the first member whose log has it.
func (o *Options) entryAt(ctx context.Context, index uint64) (ident.EntryID, error) {
	for _, id := range o.Members() {
		reply, err := o.ReadLog(ctx, id, peer.LogRequest{After: index})
		if err == nil && reply.Prev.Index == index {
			return reply.Prev, nil
		}
	}
	return ident.EntryID{}, fmt.Errorf("no responding member has index %d in its log", index)
}

// historyBegunAt returns the history that a recovery began in the term whose first entry is start, or zero if that term
// began with an election. last is the last index that may be read.
func (o *Options) historyBegunAt(ctx context.Context, start ident.EntryID, last uint64) (ident.History, error) {
	var entries []*pb.Entry
	collect := func(batch []*pb.Entry, _ map[uint64]entity.Void) error {
		entries = append(entries, batch...)
		return nil
	}
	if err := o.replay(ctx, start.Index-1, min(start.Index+recoveryPreamble, last), collect); err != nil {
		return ident.History{}, fmt.Errorf("read the start of term %d: %w", start.Term, err)
	}
	return historyBegunBy(entries)
}

// historyBegunBy is historyBegunAt for the entries from the start of a term.
func historyBegunBy(entries []*pb.Entry) (ident.History, error) {
	first := entries[0]
	wasElected := first.GetType() == pb.EntryNormal && len(first.GetData()) == 0
	if wasElected {
		return ident.History{}, nil
	}

	for _, e := range entries {
		if e.GetTerm() != first.GetTerm() || e.GetType() != pb.EntryConfChangeV2 {
			continue
		}

		var change pb.ConfChangeV2
		if err := proto.Unmarshal(e.GetData(), &change); err != nil {
			return ident.History{}, fmt.Errorf("decode entry %d: %w", e.GetIndex(), err)
		}
		if record := change.GetContext(); len(record) > 0 {
			roster, err := membership.DecodeRoster(record)
			return roster.History, err
		}
	}
	return ident.History{}, nil
}
