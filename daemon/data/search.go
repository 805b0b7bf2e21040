package data

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/outbox"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// searches admits as many searches at a time as the member has cores; as many may wait.
type searches struct {
	running chan struct{}
	waiting atomic.Int64
}

func newSearches() *searches { return &searches{running: make(chan struct{}, runtime.GOMAXPROCS(0))} }

// BusyError refuses a search.
type BusyError struct{ Waiting, Limit int }

func (e *BusyError) Error() string {
	return fmt.Sprintf("%d searches are waiting on this member, which is the limit; use another member", e.Waiting)
}

// Problem implements api.ClientError.
func (e *BusyError) Problem() *api.Problem {
	return api.NewProblem(api.CodeOverloaded, e.Error()).Exceeds(float64(e.Waiting), float64(e.Limit), "searches")
}

// enter waits for a free core. Each enter without an error needs a leave.
func (s *searches) enter(ctx context.Context) error {
	select {
	case s.running <- struct{}{}:
		return nil
	default:
	}
	defer s.waiting.Add(-1)
	if n := int(s.waiting.Add(1)); n > cap(s.running) {
		return &BusyError{Waiting: n - 1, Limit: cap(s.running)}
	}
	select {
	case s.running <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s *searches) leave() { <-s.running }

// SearchRequest asks for the items of a collection that match a text and a filter. The fields Now and Pending are not used.
type SearchRequest struct {
	query.SearchRequest
	Read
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
	waiting := d.waiting(req.Read, func(b *outbox.Box) outbox.Pending { return b.OfFeed(req.Collection, req.User) })
	ref, err := d.read(ctx, req.Read, func(view *state.View, now int64) error {
		if err := d.searches.enter(ctx); err != nil {
			return err
		}
		defer d.searches.leave()
		pending, err := waiting.Beyond(view)
		if err != nil {
			return err
		}
		r := req.SearchRequest
		r.Now, r.Pending = now, pending
		found, err := query.Search(view, r)
		if err != nil {
			return err
		}
		fill(&out, found)
		// Without the capability there is no index, so the result lacks every item.
		err = d.checkFeatures(view, ident.CapSearch)
		if _, missing := errors.AsType[*membership.CapabilityMissingError](err); missing && !req.Complete {
			out.Degraded, err = true, nil
		}
		return err
	})
	if e, sharded := errors.AsType[*query.ShardedError](err); sharded {
		return d.Shards.search(ctx, e.Collection, req, ref)
	}
	out.Reflects = ref.Reflects
	return out, ref, err
}

func fill(out *api.SearchAnswer, found query.SearchResult) {
	out.Results = make([]api.SearchItem, len(found.Hits))
	for i, h := range found.Hits {
		out.Results[i] = api.SearchItem{ID: h.ID, Score: h.Score, Attrs: h.Attrs}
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

func searchSettings(s entity.Search) api.SearchSettings {
	out := api.SearchSettings{Language: s.Language, Popularity: new(float64(s.Popularity) / entity.MilliPerWeight)}
	for _, f := range s.Fields {
		if out.Fields == nil {
			out.Fields = map[string]int{}
		}
		out.Fields[f.Name] = f.Weight
	}
	return out
}
