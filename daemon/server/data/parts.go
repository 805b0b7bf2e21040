package data

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// plan describes one read of a collection's items.
type plan struct {
	collection string
	Read
	waiting outbox.Pending // pending ack=local writes to include; see Data.waiting
	partial bool           // the result may omit shards and unindexed items
	current bool           // a shard without an up-to-date replica counts as missing
	awaited uint64         // with current: the index that a replica must reach; 0 means this member's applied index
	queued  bool           // charge the read to its request's budget; see Data.inTurn

	usesRules bool // the read applies merchandising rules

	// shardsNeed lists the capabilities without which some member's shards would misread the query.
	shardsNeed ident.Capabilities
}

// partSet represents the stores that hold a collection's items during one read. A replicated collection has a
// single part, the view that its schema was read from. A sharded collection has one part per shard. Each
// method runs a query on all parts and merges the results.
type partSet struct {
	c     entity.Collection
	now   int64 // log time, in Unix milliseconds
	scope Scope
	rules *rules.Set // nil if the collection has none, or if the read is neither a search nor a feed
	// mayMixShards reports that every member supports mixed feeds in sharded collections. See capMixedShards.
	mayMixShards bool
	// ignored lists the parameters that had no effect on the last page. See api.SearchAnswer.Ignored.
	ignored []string
	// needs holds the request's needs. See expect.
	needs needs
	// hasWaited is set once every item that was pending when the read arrived has been indexed.
	hasWaited bool

	// origin is the point that distances are measured from, or nil if the request has none.
	origin *filter.Origin

	// turn ends with the request. Loops that do not read the store must step it.
	turn *budget.Turn

	view    *state.View // nil if the collection is sharded
	pending query.Pending

	shards *scatter // nil if the collection is replicated
}

// readParts waits for the state that how requires, looks up the collection, and calls run with its parts. It
// returns the shards that did not respond. Its errors include *query.NoCollectionError.
func (d *Data) readParts(ctx context.Context, how plan, run func(partSet) error) (ref Reflected, missing []api.UnavailableShard, err error) {
	var p partSet
	if how.Scope != nil {
		p.scope = *how.Scope
	}
	var placement shard.Placement
	open := func(view *state.View, now int64) (err error) {
		p.now = now
		p.c, err = query.Collection(view, how.collection)
		if err != nil {
			return err
		}
		if how.usesRules {
			p.rules, err = query.RulesOf(view, &p.c)
			if err != nil {
				return err
			}
		}
		if p.c.Sharded { // Query the shards later, so that no view is held across network calls.
			used, err := features(view)
			if err != nil {
				return err
			}
			p.mayMixShards = used.Has(capMixedShards)
			if !used.Has(how.shardsNeed) {
				return d.checkFeatures(view, how.shardsNeed)
			}

			placement, err = apply.Placement(view)
			return err
		}
		p.view = view
		p.turn = view.Turn()
		p.pending, err = how.waiting.Beyond(view)
		if err != nil {
			return err
		}
		return run(p)
	}
	if how.queued {
		ref, err = d.readInTurn(ctx, how.Read, open)
	} else {
		ref, err = d.readUntil(ctx, how.Read, open)
	}
	if err != nil || !p.c.Sharded {
		return ref, []api.UnavailableShard{}, err
	}

	common := d.Shards.query(p.c, how.Read, ref)
	if how.current {
		common.Hope = cmp.Or(how.awaited, common.Hope)
		common.Least = max(common.Least, common.Hope)
	}
	p.shards = d.Shards.over(ctx, placement, common)
	p.turn = p.shards.until
	p.shards.partial, p.shards.common.Scope = how.partial, p.scope.ofIndex()
	p.shards.common.Shows = p.scope.Attributes
	p.shards.placedAs = p.c.PlacedAs

	err = run(p)
	if err == nil && how.current {
		err = p.shards.confirmSettings()
	}
	if absent, ok := errors.AsType[*query.NoItemError](err); ok && p.shards.stale() { // The replica may not have the item yet.
		err = &ShardUnavailableError{Shards: d.Shards.unavailable(placement, []int{p.shards.shardOf(absent.ID)})}
	}
	if err != nil {
		return ref, nil, err
	}

	missing, err = p.shards.end(&ref)
	if _, lacks := errors.AsType[*ShardUnavailableError](err); lacks && how.current && p.shards.areOnlyBehind() {
		err = &copiesBehindError{err, common.Least}
	}
	return ref, missing, err
}

// item returns one item with its signal totals, or a *query.NoItemError. If its shard does not respond, the
// result is empty and the shard is marked missing.
func (p *partSet) item(id string) (api.ItemAnswer, error) {
	x := p.shards
	if x == nil {
		item, ok, err := query.ItemOf(p.view, p.c, id, p.now, p.pending)
		if err == nil && !ok {
			err = &query.NoItemError{ID: id}
		}
		return itemAnswer(item), err
	}
	n := x.shardOf(id)
	part, ok := x.ask(ShardQuery{Item: id}, []ShardTop{{Shard: n}})[n]
	switch {
	case part.Item != nil:
		return *part.Item, nil
	case ok && part.Applied >= x.common.Hope:
		return api.ItemAnswer{}, &query.NoItemError{ID: id}
	}
	x.missing[n] = true // A lagging replica may not have the item yet.
	return api.ItemAnswer{}, nil
}

// feed returns a feed's top items. The first skip items may lack their documents, since the caller discards
// them.
func (p *partSet) feed(req FeedRequest, skip int) (query.Ranking, error) {
	req.noWords = p.scope.hidesTexts(&p.c)

	x := p.shards
	if x == nil {
		return query.FeedOf(p.view, p.c, query.FeedRequest{
			Limit: req.Limit, Now: p.now, User: req.User, Diversity: req.Diversity, Pending: p.pending,
			Personal: !req.ByScore, Unseen: !req.Seen, Again: req.Again, Like: req.Like, Filter: req.Filter, Explain: req.Explain,
			Exact: req.Complete || req.Linearizable, MinIndex: req.MinIndex,
			Complete: req.Complete, HasWaited: p.hasWaited, Without: req.Without, Shown: req.shown, Skip: skip, Scope: p.scope.ofIndex(),
			Distinct: req.Distinct, Boosts: req.Boosts, NoWords: req.noWords, Positions: req.positions,
		})
	}
	out, err := feedShards(x, p.c, req)
	out.Unindexed, out.Whole = x.unindexed(), false
	for _, id := range req.Like {
		if x.missing[x.shardOf(id)] {
			x.partial = false // Similar items cannot be found without the seed items.
		}
	}
	return out, err
}

// search returns the top hits for r.
func (p *partSet) search(r query.SearchRequest) (query.SearchResult, error) {
	found, err := p.searchAll(r)
	if r.OnlyMatches {
		found.DropPartial(&r)
	}
	return found, err
}

// aside is like searchAll, for a search to which the page's cursor does not apply.
func (p *partSet) aside(r query.SearchRequest) (query.SearchResult, error) {
	if x := p.shards; x != nil {
		from := x.from
		x.from = nil
		defer func() { x.from = from }()
	}
	return p.searchAll(r)
}

// searchAll is like search, but keeps the partial matches even if r has OnlyMatches.
func (p *partSet) searchAll(r query.SearchRequest) (found query.SearchResult, err error) {
	if r.HasWords() {
		if err := p.scope.checkTexts(&p.c); err != nil {
			return query.SearchResult{}, err
		}
	}
	r.Filter, r.Scope = slices.Concat(p.scope.Items, r.Filter), p.scope.ofIndex()
	r.Sort = r.Sort.In(&p.c)
	r.Personal = r.Personal && r.User != "" && r.Limit > 0
	if p.shards == nil {
		r.Now = p.now
		r.Pending = p.pending
		r.HasWaited = p.hasWaited
		found, err = query.SearchOf(p.view, p.c, r)
	} else {
		r.Now = p.shards.common.Now
		r.Complete = false // A shard cannot know whether the others are complete.
		building := false
		if r.Personal {
			building = addNeighbours(p.shards, &p.c, &r)
		}
		found = searchShards(p.shards, r)
		found.Building = found.Building || building
	}
	found.Settle()
	return found, err
}

// history collects a user's history from all parts, in no particular order.
func (p *partSet) history(r query.HistoryRequest) (all query.History, err error) {
	if p.shards == nil {
		return query.HistoryOf(p.view, p.c, r)
	}
	for _, part := range p.shards.ask(ShardQuery{History: new(r)}, p.shards.shares(0)) {
		all.Interactions = append(all.Interactions, part.History.Interactions...)
		all.Hidden = append(all.Hidden, part.History.Hidden...)
	}
	return all, nil
}

// pages returns the first selected key-value pairs in keys from each part, about limit in total.
func (p *partSet) pages(selection Selection, keys change.Range, limit int) ([]change.Page, error) {
	if p.shards == nil {
		page, err := selection.read(p.view, p.c, keys, limit, listBytes)
		return []change.Page{page}, err
	}
	return p.shards.pages(ShardQuery{Select: new(selection), Range: new(keys)}, limit)
}
