package ops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// copyIn returns what a member reports of its own copy of a shard; false: it holds none.
func copyIn(s api.LocalStatus, number int) (api.ShardCopy, bool) {
	if number < 1 || number > len(s.Shards) {
		return api.ShardCopy{}, false
	}
	all := s.Shards[number-1].Copies
	i := slices.IndexFunc(all, func(c api.ShardCopy) bool { return c.State != api.CopyUnreachable })
	if i < 0 {
		return api.ShardCopy{}, false
	}
	return all[i], true
}

// awaitCopy waits until this member's copy of a shard that was reset reflects index, so that the next command finds the shard. The
// replay of a long log may outlast half of the time for a reset; the reset has succeeded all the same.
func (o Repair) awaitCopy(ctx context.Context, number int, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, resetWithin/2)
	defer cancel()
	for {
		if c, _ := copyIn(o.opts.Self.Local(), number); c.State == api.CopyReady && c.AppliedIndex >= index {
			return
		}
		if !beat.Sleep(ctx, 50*time.Millisecond) {
			return
		}
	}
}

// reseedCopy is Reseed for this member's copy of one shard.
func (o Repair) reseedCopy(ctx context.Context, req api.ReseedRequest) (*Started, error) {
	if req.From != "" {
		return nil, api.BadField("from", "cannot be chosen for a shard: the most advanced copy is fetched")
	}
	if _, ok := copyIn(o.opts.Self.Local(), req.Shard); !ok {
		p := api.BadField("shard", "%s holds no copy of shard %d", o.name, req.Shard)
		p.Try = "tidalctl shards"
		return nil, p
	}
	in := purpose{verb: opReseed, id: req.OperationID, request: fmt.Sprintf("%s shard=%d dry_run=%t", req.Region, req.Shard, req.DryRun), about: req.Region, dry: req.DryRun}
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		source := api.Check{Code: api.CheckSource, Detail: fmt.Sprintf("no other copy of shard %d responds", req.Shard)}
		for _, r := range o.opts.Cluster.Reports(ctx) {
			if r.Local == nil || r.Member.Name == o.name {
				continue
			}
			if c, _ := copyIn(*r.Local, req.Shard); c.State == api.CopyReady {
				source.OK, source.Detail = true, "the copy on "+r.Member.Name+" responds"
			}
		}
		out := api.Reseeded{OK: source.OK, Op: op.id, Region: req.Region, Shard: req.Shard, DryRun: req.DryRun, Checks: []api.Check{source}}
		switch {
		case req.DryRun:
			return outcome{result: out}, nil
		case !source.OK:
			p := api.NewProblem(api.CodeNoSource, source.Detail)
			p.Checks, p.Try = out.Checks, "tidalctl shards"
			return outcome{}, p
		}
		return o.refetch(ctx, op, out, time.Duration(req.StallTimeoutMS)*time.Millisecond)
	})
}

// refetch has a copy fetched again and reports the progress, until it is replaced or nothing has arrived for stall.
func (o Repair) refetch(ctx context.Context, op *operation, out api.Reseeded, stall time.Duration) (outcome, error) {
	done := o.opts.Copies.Refetch(out.Shard)
	var arrived int64
	for moved := time.Now(); time.Since(moved) < stall; {
		replaced := done()
		c, _ := copyIn(o.opts.Self.Local(), out.Shard)
		if replaced {
			out.Index, out.Bytes, out.TookMS = c.AppliedIndex, c.DiskBytes, api.CeilMS(o.opts.Now().Sub(op.started))
			return outcome{result: out}, nil
		}
		if c.Bytes != arrived {
			arrived, moved = c.Bytes, time.Now()
		}
		op.progress.Store(&api.Progress{Phase: "fetch", Step: 1, Of: 1, Bytes: c.Bytes, Total: c.Total})
		if !beat.Sleep(ctx, reseedPoll) {
			return outcome{}, op.cutShort(o.name)
		}
	}
	p := api.NewProblem(api.CodeReseedStalled, fmt.Sprintf("no data for shard %d has arrived on %s for %s; see its log", out.Shard, o.name, stall))
	p.Try = "tidalctl shards"
	return outcome{}, p
}
