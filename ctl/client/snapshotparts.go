package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// partsAttempts is how often the parts of a snapshot are made until they fit together. Only the first attempt takes long:
// members keep the checksums of their files.
const partsAttempts = 3

// snapshotInParts is Snapshot for a cluster with shards, see backup.Join. The member that makes the snapshot of the replicated
// state keeps the log after it, for as long as it offers that snapshot.
func (c *Client) snapshotInParts(ctx context.Context, places []Place, shards []api.Shard, partial bool) (*SnapshotReader, error) {
	for attempt := 1; ; attempt++ {
		state, err := c.snapshotOf(ctx, places, backup.PartState, nil)
		if err != nil {
			return nil, err
		}
		all := &SnapshotReader{parts: map[string]*SnapshotReader{backup.PartState: state}}
		var copies []api.Snapshot
		for _, s := range shards {
			name := backup.Numbered(backup.PartShard, uint64(s.Shard))
			r, err := c.snapshotOf(ctx, holdersFirst(places, s), name, func(member string) bool {
				return slices.ContainsFunc(s.Copies, func(c api.ShardCopy) bool { return c.Member == member && c.State == api.CopyReady })
			})
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			if p, refused := errors.AsType[*ProblemError](err); refused && refusesCaller(p.Problem) {
				return nil, p
			}
			if err != nil && partial {
				copies = append(copies, api.Snapshot{})
				continue
			}
			if e, ok := errors.AsType[*UnreachableError](err); ok && e.Member != "" { // the shard is available, but not from here
				return nil, e
			}
			if err != nil {
				return nil, &ProblemError{Member: state.member, Problem: noCopy(s, err)}
			}
			all.parts[name], copies = r, append(copies, r.Snapshot)
		}
		log := &SnapshotReader{c: c, member: state.member, at: state.at}
		all.parts[backup.PartLog] = log
		if err = log.make(ctx, backup.Numbered(backup.PartLog, state.Index)); err == nil {
			all.Snapshot, err = backup.Join(state.Snapshot, copies, log.Snapshot)
		}
		if err == nil {
			return all, nil
		}
		if attempt == partsAttempts || ctx.Err() != nil {
			return nil, err
		}
	}
}

// holdersFirst orders the members that are asked for a shard: those with a copy that is ready, with another copy, and without
// one, to which the shard may have moved since. Otherwise the order stays, so that the next backup finds the same files.
func holdersFirst(places []Place, s api.Shard) []Place {
	rank := func(p Place) int {
		switch i := slices.IndexFunc(s.Copies, func(c api.ShardCopy) bool { return c.Member == p.Member }); {
		case i < 0:
			return 2
		case s.Copies[i].State != api.CopyReady:
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(places), func(a, b Place) int { return rank(a) - rank(b) })
}

// noCopy reports that no member made a snapshot of a shard.
func noCopy(s api.Shard, cause error) *api.Problem {
	var holders []string
	for _, c := range s.Copies {
		holders = append(holders, fmt.Sprintf("%s (%s)", c.Member, c.State))
	}
	detail := fmt.Sprintf("no snapshot of shard %d: no member has a copy", s.Shard)
	if len(holders) > 0 {
		detail = fmt.Sprintf("no snapshot of shard %d, which is on %s: %v", s.Shard, strings.Join(holders, " and "), cause)
	}
	p := api.NewProblem(api.CodeShardUnavailable, detail)
	p.Try = "tidalctl shards"
	return p
}
