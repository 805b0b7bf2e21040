package data

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/outbox"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// SearchRequest asks for the items of a collection that match a text and a filter. The fields Now and Pending are not used.
type SearchRequest struct {
	query.SearchRequest
	Read
	Page Page
}

// Search returns the items that match. Errors: *BusyError, *ShardUnavailableError, those of query.Search and of a read.
func (d *Data) Search(ctx context.Context, req SearchRequest) (api.SearchAnswer, Reflected, error) {
	start := time.Now()
	out, ref, err := d.search(ctx, req)
	d.metrics.searched(out.Degraded, err, time.Since(start))
	return out, ref, err
}

func (d *Data) search(ctx context.Context, req SearchRequest) (api.SearchAnswer, Reflected, error) {
	out := api.SearchAnswer{UnavailableShards: []api.UnavailableShard{}}
	forShards, literal := req, false
	waiting := d.waiting(req.Read, func(b *outbox.Box) outbox.Pending { return b.OfFeed(req.Collection, req.User) })
	ref, err := d.readInTurn(ctx, req.Read, func(view *state.View, now int64) error {
		if err := d.checkFilter(view, req.Collection, req.Filter, req.Facets...); err != nil {
			return err
		}
		if err := d.checkTrending(view, req.Sort); err != nil {
			return err
		}
		pending, err := waiting.Beyond(view)
		if err != nil {
			return err
		}
		r := req.SearchRequest
		r.Now, r.Pending = now, pending
		r.Text, r.Phrases = query.Parse(r.Text)
		found, next, err := searchPage(req.Page, r, division{}, func(r query.SearchRequest) (query.SearchResult, error) {
			return query.Search(view, r)
		})
		if _, sharded := errors.AsType[*query.ShardedError](err); sharded {
			var refused error
			forShards = req
			literal, refused = d.parseForShards(view, &forShards.SearchRequest)
			return cmp.Or(refused, err)
		}
		if err != nil {
			return err
		}
		fill(&out, found)
		out.Next = next
		// Without the capability there is no index, so the result lacks every item.
		err = d.checkFeatures(view, ident.CapSearch)
		if _, missing := errors.AsType[*membership.CapabilityMissingError](err); missing && !req.Complete {
			out.Degraded, err = true, nil
		}
		return err
	})
	if e, sharded := errors.AsType[*query.ShardedError](err); sharded {
		out, ref, err = d.Shards.search(ctx, e.Collection, forShards, ref)
		out.Degraded = out.Degraded || literal
		return out, ref, err
	}
	out.Reflects = ref.Reflects
	return out, ref, err
}

// readInTurn is read for a search, which waits for a core and ends with ctx.
func (d *Data) readInTurn(ctx context.Context, how Read, from func(view *state.View, now int64) error) (ref Reflected, err error) {
	err = d.searches.run(ctx, func(admit func(*state.View) error) (err error) {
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

// checkFilter refuses a filter or facets on a sharded collection while a member that would misread them may hold a shard. Such a
// member counts no facet of a path, and none beside a range.
func (d *Data) checkFilter(view *state.View, collection string, f filter.Filter, facets ...string) error {
	if !f.Extended() && !slices.ContainsFunc(facets, func(path string) bool { return f.Ranged() || strings.Contains(path, ".") }) {
		return nil
	}
	c, err := query.Collection(view, collection)
	if err != nil || !c.Sharded {
		return err
	}
	return d.checkFeatures(view, ident.CapFinding)
}

func fill(out *api.SearchAnswer, found query.SearchResult) {
	out.Results = make([]api.SearchItem, len(found.Hits))
	for i, h := range found.Hits {
		out.Results[i] = api.SearchItem{ID: h.ID, Score: h.Score, Attrs: h.Attrs, Highlights: h.Highlights}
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
	}
	if out.Exhausted = found.Exhausted; found.Matches >= 0 {
		out.Matches = &found.Matches
	}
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

func searchSettings(s entity.Search, synonyms entity.Synonyms) api.SearchSettings {
	out := api.SearchSettings{Language: s.Language, Popularity: new(float64(s.Popularity) / entity.MilliPerWeight), Synonyms: synonyms.Map()}
	for _, f := range s.Fields {
		if out.Fields == nil {
			out.Fields = map[string]int{}
		}
		out.Fields[f.Name] = f.Weight
	}
	return out
}
