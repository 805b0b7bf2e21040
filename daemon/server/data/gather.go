package data

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// gathering holds the state for one call to Shards.gather. It is confined to the calling goroutine.
type gathering struct {
	q        ShardQuery
	unasked  map[int][]candidate // each shard's untried holders, best first
	got      map[int]ShardPart   // best response for each shard so far
	declined map[int]bool
}

// request is a query to one member for some of its shards.
type request struct {
	member membership.Member
	tops   []ShardTop
}

// gather reads each shard in q from one of its replicas, using hedged requests. It tries another replica
// after a failure, after a response that has not reached q.Hope, and after each quarter of ctx's remaining
// time. It keeps the first response that has reached q.Hope, or else the most advanced one. Shards that do
// not respond within three quarters of the time are omitted, which leaves time for further rounds with the
// others.
//
// preferred optionally maps shards to the member to try first. declined has the shards of which a replica was unusable
// because of the collection's settings.
func (s *Shards) gather(ctx context.Context, p shard.Placement, q ShardQuery, preferred map[int]ident.MemberID) (got map[int]ShardPart, declined map[int]bool) {
	g := gathering{q: q, unasked: map[int][]candidate{}, got: map[int]ShardPart{}}
	for _, top := range q.Tops {
		g.unasked[top.Shard] = s.holders(p, top.Shard, preferred[top.Shard])
	}

	start := time.Now()
	defer func() { s.data.metrics.gathered(len(q.Tops), len(g.got), time.Since(start)) }()

	var running sync.WaitGroup
	defer running.Wait()
	until, _ := ctx.Deadline()
	left := time.Until(until)
	ctx, cancel := context.WithTimeout(ctx, left*3/4)
	defer cancel() // runs before the wait, since late responses are not needed

	responses := make(chan []ShardPart)
	pending := 0
	ask := func(tops []ShardTop) (asked int) {
		for _, r := range g.nextRequests(tops) {
			one := q
			one.Tops = r.tops
			asked += len(r.tops)
			pending++
			running.Go(func() {
				select {
				case responses <- s.ask(ctx, r.member, one):
				case <-ctx.Done():
				}
			})
		}
		return asked
	}
	retry := func(tops []ShardTop) { s.data.metrics.shardRetries.Add(float64(ask(tops))) }

	late := time.NewTimer(left / 4)
	defer late.Stop()
	ask(q.Tops)
	for pending > 0 && len(g.unsettled()) > 0 {
		select {
		case parts := <-responses:
			pending--
			retry(g.receive(parts))
		case <-late.C:
			retry(g.unsettled())
			late.Reset(left / 4)
		case <-ctx.Done():
			return g.got, g.declined
		}
	}
	return g.got, g.declined
}

// settled reports whether the given shard has returned a part that has reached q.Hope.
func (g *gathering) settled(number int) bool {
	part, ok := g.got[number]
	return ok && part.Applied >= g.q.Hope
}

// unsettled returns the shards that still lack an up-to-date response.
func (g *gathering) unsettled() []ShardTop {
	return slices.DeleteFunc(slices.Clone(g.q.Tops), func(top ShardTop) bool { return g.settled(top.Shard) })
}

// receive keeps any of parts that improve on earlier responses, and returns their shards that are still
// unsettled.
func (g *gathering) receive(parts []ShardPart) []ShardTop {
	for _, part := range parts {
		best, ok := g.got[part.Shard]
		usable := part.Failed == "" || part.Refused != nil
		better := !ok || !g.settled(part.Shard) && part.Applied > best.Applied
		if usable && better {
			g.got[part.Shard] = part
		}
		if !usable && part.OtherSettings {
			g.declined = withShard(g.declined, part.Shard)
		}
	}

	return slices.DeleteFunc(g.unsettled(), func(top ShardTop) bool {
		return !slices.ContainsFunc(parts, func(part ShardPart) bool { return part.Shard == top.Shard })
	})
}

// nextRequests picks the next holder for each shard in tops, and groups the shards into one request per
// member.
func (g *gathering) nextRequests(tops []ShardTop) (requests []request) {
	for _, top := range tops {
		unasked := g.unasked[top.Shard]
		if len(unasked) == 0 {
			continue
		}

		// A doubtful holder is unlikely to improve on a stale response, and waiting for it could use up the
		// deadline.
		next := unasked[0]
		if _, ok := g.got[top.Shard]; ok && next.doubtful() {
			continue
		}
		g.unasked[top.Shard] = unasked[1:]

		i := slices.IndexFunc(requests, func(r request) bool { return r.member.ID == next.ID })
		if i < 0 {
			i = len(requests)
			requests = append(requests, request{member: next.Member})
		}
		requests[i].tops = append(requests[i].tops, top)
	}
	return requests
}

// ask runs q on member m's shard replicas.
func (s *Shards) ask(ctx context.Context, m membership.Member, q ShardQuery) (parts []ShardPart) {
	var err error
	if m.Name == s.data.name {
		parts = s.Read(ctx, q)
	} else {
		parts, err = proxy.Ask[[]ShardPart](ctx, s.Remote, m.GRPCAddr, proxy.Post(s.data.opts.Member.Status().Cluster.String(), PathShards, withSwitches(q)))
	}

	if err != nil {
		parts = make([]ShardPart, len(q.Tops))
		for i, top := range q.Tops {
			parts[i] = ShardPart{Shard: top.Shard, Failed: err.Error()}
		}
	}
	for i := range parts {
		parts[i].holder = m.ID
	}
	return parts
}
