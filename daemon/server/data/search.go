package data

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// SearchRequest asks for the items of a collection that match a text and a filter. The fields Now and Pending are not used.
type SearchRequest struct {
	query.SearchRequest
	Read
	Merchandising
	Page Page
	// Selectable computes each facet and bound without the filter's choices for its own attribute.
	Selectable bool
	// FacetsCountGroups makes the facets count the groups of Distinct instead of items.
	FacetsCountGroups bool
	Near              *Near // nil: the results have no distances; the order query.Closest needs it

	// isFeed leaves the response undegraded by pending items that it does not lack. A search always reports them, because programs wait
	// for the index with a search without words.
	isFeed bool
}

// Search returns the items that match. Errors: *budget.BusyError, *ShardUnavailableError, those of query.SearchOf and of a read.
func (d *Data) Search(ctx context.Context, req SearchRequest) (api.SearchAnswer, Reflected, error) {
	start := time.Now()
	out, ref, err := d.search(ctx, req)
	d.metrics.searched(out.Degraded, err, time.Since(start))
	return out, ref, err
}

func (d *Data) search(ctx context.Context, req SearchRequest) (out api.SearchAnswer, ref Reflected, err error) {
	how := plan{collection: req.Collection, Read: req.Read, partial: !req.Complete, current: req.Complete, queued: true, usesRules: !req.NoRules}
	how.waiting = d.waiting(req.Read, func(b *outbox.Box) outbox.Pending { return b.OfFeed(req.Collection, req.User) })
	if req.FacetsCountGroups && len(req.Facets) > 0 {
		req.FacetGroups = req.Distinct
	}
	if req.FacetGroups != "" || req.OnlyMatches {
		how.shardsNeed = capSearchPage
	}
	ref, missing, err := d.readWaiting(ctx, how, func(p partSet) error {
		out = api.SearchAnswer{}
		r := req.SearchRequest
		if err := p.steer(&r, req.Near, req.Read); err != nil {
			return err
		}
		r.CountsGroups = r.Distinct != "" && !req.isFeed
		r.SetInput(r.Text) // Only the coordinator parses the syntax, so shards cannot interpret it differently.
		p.expect(&r)

		asked := rules.Request{IsFeed: req.isFeed, Text: r.Text, Filter: req.Filter}
		ruled, err := p.merchandise(req.Merchandising, asked, &r, len(r.Sort) == 0)
		if err != nil {
			return err
		}

		search := func(each query.SearchRequest) (query.SearchResult, error) {
			return p.searchCounting(ruled.pins, r.Distinct, each)
		}
		if req.Selectable {
			search = selectable(search)
		}
		found, next, err := p.searchPage(req.Page, r, search, ruled.pins)
		if err != nil {
			return err
		}
		if found.Building && req.Read.isExact(req.Complete) {
			return errBuilding
		}
		out.Next = next
		out.Degraded = found.Building
		out.Ignored = append(p.ignored, req.ignored(&p.c, found.Hits)...)
		out.DroppedWords = found.Relaxed.Words(&p.c, r.Input())
		if req.isFeed && found.Whole {
			found.Unindexed = 0
		}
		out.Rules = ruled.names
		found.Truncated = ruled.truncated(found.Truncated)
		fill(&out, found)
		if req.Explain {
			explainFactors(out.Results, found.Hits, r.Boosts)
		}
		return nil
	})
	out.Reflects, out.UnavailableShards = ref.Reflects, missing
	out.Degraded = out.Degraded || len(missing) > 0 || ref.stale
	return out, ref, err
}

// ignored returns the parameters that need another one, or that have left no trace in the hits.
func (r *SearchRequest) ignored(c *entity.Collection, hits []query.Hit) (parameters []string) {
	inNoHit := func(has func(query.Hit) bool) bool { return len(hits) > 0 && !slices.ContainsFunc(hits, has) }
	for name, isIgnored := range map[string]bool{
		"depth":       r.Depth != 0 && len(r.Vector) == 0,
		"vector":      len(r.Vector) > 0 && c.Dimension == 0,
		"facet_limit": r.FacetLimit != 0 && r.FacetLimit != api.DefaultFacetLimit && len(r.Facets) == 0,
		"facet_count": r.FacetsCountGroups && r.FacetGroups == "",
		"selectable":  r.Selectable && len(r.Facets)+len(r.Bounds) == 0,
		"highlight":   len(r.Highlight) > 0 && inNoHit(func(h query.Hit) bool { return h.Highlights != nil }),
		"snippet":     len(r.Snippets) > 0 && inNoHit(func(h query.Hit) bool { return h.Snippets != nil }),
		"explain":     r.Explain && inNoHit(func(h query.Hit) bool { return h.Explanation != nil || h.Trend != nil || isSteered(&h.Ranked) }),
		"boost":       len(r.Boosts) > 0 && !hasScore(r.Sort),
		"order":       r.Personal && r.User == "",
	} {
		if isIgnored {
			parameters = append(parameters, name)
		}
	}
	slices.Sort(parameters)
	return parameters
}

// readInTurn is read within the budget of ctx.
func (d *Data) readInTurn(ctx context.Context, how Read, from func(view *state.View, now int64) error) (ref Reflected, err error) {
	err = d.inTurn(ctx, true, func(admit func(*state.View) error) (err error) {
		ref, err = d.read(ctx, how, func(view *state.View, now int64) error {
			if err := admit(view); err != nil {
				return err
			}
			return from(view, now)
		})
		if how.Linearizable { // a second read need not ask the leader again
			how = Read{MinIndex: ref.AppliedIndex}
		}
		return err
	})
	return ref, err
}

func fill(out *api.SearchAnswer, found query.SearchResult) {
	out.Results = make([]api.SearchItem, len(found.Hits))
	for i, h := range found.Hits {
		isPartial := found.Words > 0 && !h.Full && h.PinnedBy == ""
		out.Results[i] = api.SearchItem{ID: h.ID, Score: h.Score, Attrs: h.Attrs, Highlights: h.Highlights, Partial: isPartial}
		out.Results[i].Distance = h.Distance
		out.Results[i].Snippets = h.Snippets
		if e := h.Explanation; e != nil {
			x := &api.SearchExplanation{Words: make([]api.WordScore, len(e.Words)), Popularity: e.Popularity}
			for j, w := range e.Words {
				x.Words[j] = api.WordScore(w)
			}
			if e.Text+e.Vector > 0 {
				x.Rank = &api.SearchRanks{Text: e.Text, Vector: e.Vector}
			}
			out.Results[i].Explanation = x
		}
		explainTrend(&out.Results[i], h.Trend)
		out.Relaxed = out.Relaxed || isPartial
		if h.MorePlaces {
			found.Truncated.Add(api.TruncatedHighlights)
		}
	}
	out.Relaxed = out.Relaxed || found.Words > 0 && found.Matches > found.Included && (!found.Full || len(found.Relaxed.Dropped) > 0)
	if found.Groups != nil {
		groups, isCut := found.Groups.Count()
		out.Groups = &groups
		if isCut {
			found.Truncated.Add(api.TruncatedGroups)
		}
	}
	out.PartialMatches, out.Bounds, out.Truncated = found.Partial, found.Bounds, found.Truncated
	out.Exhausted = found.Exhausted
	out.Matches = &found.Matches
	for _, c := range found.Corrections {
		if out.Corrections == nil {
			out.Corrections = map[string][]string{}
		}
		out.Corrections[c.Word] = c.Terms
	}
	for _, f := range found.Facets {
		if out.Facets == nil {
			out.Facets = map[string]map[string]int{}
		}
		values := make(map[string]int, len(f.Values))
		for _, v := range f.Values {
			values[v.Value] = v.Count
		}
		out.Facets[f.Attribute] = values
	}
	if found.Unindexed > 0 {
		out.Degraded, out.Indexing = true, &api.Indexing{Pending: found.Unindexed}
	}
}
