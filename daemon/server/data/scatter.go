package data

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// scatter is one read of all shards, in one or more rounds.
type scatter struct {
	owner     *Shards
	placement shard.Placement
	shards    int
	common    ShardQuery                         // has what all queries have in common, see Shards.query
	read      func(ShardQuery) map[int]ShardPart // of the shards in ShardQuery.Tops; those that do not respond are missing
	began     time.Time                          // all rounds end within Shards.deadline from then
	turn      *budget.Turn                       // for long work between the rounds
	until     *budget.Turn                       // for merges, which need no core; they may give up silently, because end reports the error
	partial   bool                               // the result may lack shards, and items that are not indexed yet

	applied  uint64           // the lowest index that a shard reflected; 0: none has responded
	missing  map[int]bool     // shards that did not respond in some round
	behind   map[int]uint64   // how many items of each shard are not indexed yet
	refused  *api.Problem     // what is wrong with the request
	failed   error            // why the budget of the request permits no further round
	from     []int            // how many items of each shard's list precede the page; nil: none
	consumed []query.Consumed // replaces from in a mixed feed

	agreement agreement
	placedAs  string // see entity.Schema

	needs   []query.Need    // of the request; nil: it has none
	surveys []*query.Survey // of needs, for each shard; nil: the shard has returned none
}

// over returns a scatter over the shards of p. Its queries get their collection, their indexes and their time from common.
func (s *Shards) over(ctx context.Context, p shard.Placement, common ShardQuery) *scatter {
	x := &scatter{owner: s, placement: p, shards: len(p.Shards), common: common, began: time.Now(), missing: map[int]bool{}, behind: map[int]uint64{}}
	x.turn = budget.Of(ctx).Turn(ctx)
	x.until = budget.Until(ctx)
	servedBy := map[int]ident.MemberID{} // by shard; later rounds do not search for a current copy again
	until := x.began.Add(s.deadline(p))
	x.read = func(q ShardQuery) map[int]ShardPart {
		round, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		q.Collection, q.Least, q.Hope, q.Now = common.Collection, common.Least, common.Hope, common.Now
		q.CollectionID = common.CollectionID
		q.Version = common.Version

		// The caller sets these on x after over has returned.
		q.Scope = x.common.Scope
		q.Shows = x.common.Shows

		if x.stale() {
			q.Hope = x.applied // The result is behind already, and a wait in each round would exceed the deadline.
		}

		got, declined := s.gather(round, p, q, servedBy)
		for number := range declined {
			x.agreement.declined = withShard(x.agreement.declined, number)
		}

		size := 0
		for number, part := range got {
			servedBy[number] = part.holder
			size += part.bytes()
			if part.OtherSettings {
				x.agreement.differing = withShard(x.agreement.differing, number)
			}
		}
		if err := cmp.Or(context.Cause(ctx), budget.Of(ctx).Hold(ctx, size)); err != nil {
			x.failed = err
			return nil
		}
		return got
	}
	return x
}

// stale reports whether a shard was read from a copy that is behind this member, because no current copy responded. A copy waits
// for ShardQuery.Hope before it responds, so the usual lag of a few milliseconds does not count.
func (s *scatter) stale() bool { return s.applied > 0 && s.applied < s.common.Hope }

// shardOf returns the shard that has an item, from 1.
func (s *scatter) shardOf(id string) int {
	return s.placement.Of(shard.SlotOf(cmp.Or(s.placedAs, s.common.Collection), id))
}

// responding returns a copy of tops without the shards that did not respond before.
func (s *scatter) responding(tops []ShardTop) []ShardTop {
	return slices.DeleteFunc(slices.Clone(tops), func(t ShardTop) bool { return s.missing[t.Shard] })
}

// ask reads some shards, but for those that did not respond before.
func (s *scatter) ask(q ShardQuery, tops []ShardTop) map[int]ShardPart {
	q.Tops = s.responding(tops)
	if len(q.Tops) == 0 || s.refused != nil || s.failed != nil {
		return nil
	}
	for i, top := range q.Tops {
		if s.from != nil && top.Limit > 0 {
			q.Tops[i].Skip += s.from[top.Shard-1]
		}
		if s.consumed != nil && q.Feed != nil {
			q.Tops[i].Consumed = s.consumed[top.Shard-1]
		}
	}
	q.Needs = s.needsFor(&q)
	got := s.read(q)
	for _, top := range q.Tops {
		part, ok := got[top.Shard]
		s.behind[top.Shard] = max(s.behind[top.Shard], part.unindexed()) // Each round reads another view, and all are in the result.
		if q.Needs != nil && part.Survey != nil {
			s.surveys[top.Shard-1] = part.Survey
		}
		switch {
		case !ok:
			s.missing[top.Shard] = true
		case part.Refused != nil:
			s.refused = part.Refused
			return nil
		case s.applied == 0 || part.Applied < s.applied:
			s.applied = part.Applied
		}
	}
	return got
}

// unindexed returns about how many items a part may lack because they are not indexed yet.
func (p *ShardPart) unindexed() uint64 {
	switch {
	case p.Feed != nil:
		return p.Feed.Unindexed
	case p.Statistics != nil:
		return p.Statistics.Unindexed
	case p.Found != nil:
		return p.Found.Unindexed
	case p.Traits != nil:
		return p.Traits.Unindexed
	}
	return 0
}

// all returns a ShardTop for each shard.
func (s *scatter) all(limit int) []ShardTop {
	tops := make([]ShardTop, s.shards)
	for i := range tops {
		tops[i] = ShardTop{Shard: i + 1, Limit: limit}
	}
	return tops
}

// shares is all for a result of limit items from all shards together.
func (s *scatter) shares(limit int) []ShardTop { return s.all(shard.FirstItems(limit, s.shards)) }

// unavailable returns the shards that did not respond.
func (s *scatter) unavailable() []int { return slices.Sorted(maps.Keys(s.missing)) }

// unindexed returns about how many items may be missing because they are not indexed yet.
func (s *scatter) unindexed() (n uint64) {
	for _, items := range s.behind {
		n += items
	}
	return n
}

// checkIndexed returns a *query.IndexBehindError if the result must be complete, and a round so far may have lacked items.
func (s *scatter) checkIndexed() error {
	if n := s.unindexed(); !s.partial && n > 0 {
		return &query.IndexBehindError{Unindexed: n}
	}
	return nil
}

// askForHits is ask for the first round of a list. That round shows what no shard can know alone: the best items if none has all words of
// a search, and how far the order of the words counts. askForHits notes both in q.Search, and asks again if they change a result.
func (s *scatter) askForHits(q ShardQuery, tops []ShardTop) map[int]ShardPart {
	got := s.ask(q, tops)
	if q.Search == nil {
		return got
	}

	q.Search.Bests = query.BestsOf(resultsOf(got))
	if q.Search.Bests != nil {
		got = s.ask(q, tops)
	}

	q.Search.Cutoff = query.CutoffOf(resultsOf(got), q.Search.Common)
	var again []ShardTop
	for _, top := range tops {
		if part, ok := got[top.Shard]; ok && part.Found.Front != nil && !part.Found.Front.Holds(*q.Search.Cutoff) {
			again = append(again, top)
			delete(got, top.Shard)
		}
	}
	maps.Copy(got, s.ask(q, again))
	return got
}

func resultsOf(parts map[int]ShardPart) (results []*query.SearchResult) {
	for _, part := range parts {
		results = append(results, part.Found)
	}
	return results
}

// front finds the front of a list that is divided among the shards. q asks for its items in a shard, which items finds in the
// response. enough gets the front, in order, until it is long enough: it returns how many items it needs in total, or 0. ended
// says that there are no others.
func front(s *scatter, q ShardQuery, want int, order func(a, b hit) int, items func(ShardPart) []query.Hit, enough func(items []query.Hit, ended bool) (need int)) {
	parts := make([]shard.Part[hit], s.shards)
	known := map[string]bool{}
	for tops, ask := s.shares(want), s.askForHits; ; ask = s.ask {
		got := ask(q, tops)
		for _, top := range tops {
			x := &parts[top.Shard-1]
			part, ok := got[top.Shard]
			if !ok { // what it returned before stays
				x.Ended = true
				continue
			}
			more := items(part)
			x.Ended = len(more) < top.Limit && !part.Cut
			for _, h := range more {
				if !known[h.ID] { // its place may have changed since the last response
					known[h.ID] = true
					x.Items = appendHit(x.Items, h)
				}
			}
		}
		for tops = nil; len(tops) == 0; {
			merged, more := shard.Merge(parts, want, order)
			first := make([]query.Hit, len(merged))
			for i := range merged {
				first[i] = merged[i].Hit
			}
			need := enough(first, len(more) == 0 && len(first) < want)
			if need == 0 {
				return
			}
			for _, i := range more {
				n := len(parts[i].Items)
				tops = append(tops, ShardTop{Shard: i + 1, Skip: n, Limit: n + shard.FirstItems(want, s.shards)})
			}
			want = max(want, need)
		}
	}
}

// end returns the shards that did not respond, which is an error unless the result may be partial. It sets the index and the lag of
// ref to those of the shards. Errors: *ShardUnavailableError, *query.IndexBehindError, *api.Problem, those of the budget.
func (s *scatter) end(ref *Reflected) ([]api.UnavailableShard, error) {
	if err := cmp.Or(s.failed, s.until.Step()); err != nil {
		return nil, err
	}
	if s.refused != nil {
		return nil, s.refused
	}
	if s.stale() {
		last := s.common.Hope
		if ref.LagEvents != nil {
			last = max(last, ref.AppliedIndex+*ref.LagEvents)
		}
		ref.LagEvents = new(last - s.applied)
		ref.stale = true
	}
	if len(s.agreement.differing) > 0 {
		ref.stale = true
	}
	if s.applied > 0 {
		ref.setApplied(s.applied)
	}
	missing := s.owner.unavailable(s.placement, s.unavailable())
	if !s.partial && len(missing) > 0 {
		return missing, &ShardUnavailableError{Shards: missing, reasons: sameReason(s.agreement.declined, reasonOtherSettings)}
	}
	return missing, s.checkIndexed()
}

// statistics returns those of all shards together.
func (s *scatter) statistics(q ShardQuery) query.Statistics {
	var all []query.Statistics
	for _, part := range s.ask(q, s.all(0)) {
		all = append(all, *part.Statistics)
	}
	return query.Combine(all)
}

// searchShards searches all shards: first they return their statistics of the words, and then they rank their items with those
// of all shards. The best items by text and by vector are merged last. It finds what a replicated collection with the items of
// the responding shards finds.
func searchShards(x *scatter, r query.SearchRequest) query.SearchResult {
	common := x.statistics(ShardQuery{Words: &r.Text, Whole: r.Whole})
	if x.checkIndexed() != nil { // The read will wait, and search again.
		return query.SearchResult{}
	}
	recount(x, common.Corrected())
	r.Common, r.Depth = &common, r.ListDepth()
	var out query.SearchResult
	switch {
	case len(r.Sort) > 0:
		out = sortedList(x, r)
	case len(common.Words) == 0 && len(r.Vector) == 0:
		out = searchList(x, r, bySignals)
	case len(r.Vector) == 0:
		out = searchList(x, r, byText)
	default:
		out = vectorList(x, r)
	}
	out.Unindexed, out.Whole, out.Words = x.unindexed(), false, len(common.Words)
	out.Truncated.Add(common.Truncated...)
	return out
}

// recount sets the Items of terms to their number in all shards.
func recount(x *scatter, terms []*query.DictionaryTerm) {
	if len(terms) == 0 {
		return
	}
	var q ShardQuery
	for _, t := range terms {
		q.Terms = append(q.Terms, string(text.AppendWordTerm(nil, t.Term)))
	}
	for i, items := range x.statistics(q).Counts {
		terms[i].Items = items
	}
}

// vectorList is searchList for a search with a vector. Its list is the front of the lists of all shards, so its items are counted
// here, and not by the shards.
func vectorList(x *scatter, r query.SearchRequest) query.SearchResult {
	front := func(part query.SearchRequest, order func(a, b hit) int) query.SearchResult {
		out := searchList(x, part.Plain(), order)
		if out.Matches+out.Partial > r.Depth {
			out.Truncated.Add(api.TruncatedResults)
		}
		out.Matches = min(out.Matches, r.Depth)
		return out
	}
	words, vector, hybrid := r, r, len(r.Common.Words) > 0
	if !hybrid && !r.Describes() && r.Distinct == "" && r.Diversity == (query.Diversity{}) {
		vector.Limit = min(r.Limit+r.Shown.Len(), r.Depth)
		out := front(vector, byVector)
		out.Hits = query.DistinctHits(r.Distinct, r.Shown, out.Hits)
		out.Exhausted = len(out.Hits) < r.Limit && slices.Contains(out.Truncated, api.TruncatedResults)
		return out
	}
	words.Vector = nil
	words.Limit = r.Depth
	vector.Limit = r.Depth
	vector.ByVector = hybrid && (r.AllWords || len(r.Snippets) > 0)
	if !vector.ByVector {
		vector.Text = ""
	}
	vector.DefersFactors = hybrid && r.Steers()
	words.DefersFactors = vector.DefersFactors
	out := front(vector, byVector)
	if hybrid {
		near := out
		out = front(words, byText)
		out.Relaxed = query.Relaxation{}
		out.Hits = query.Fuse(&r, query.Lists[query.Hit]{Texts: out.Hits, Vectors: near.Hits}, func() query.Lists[query.Hit] {
			words.DefersFactors, vector.DefersFactors = false, false
			return query.Lists[query.Hit]{Texts: front(words, byText).Hits, Vectors: front(vector, byVector).Hits}
		})
		out.Truncated.Add(near.Truncated...)
	}
	defer x.turn.End(true)
	if x.failed == nil {
		x.failed = x.turn.Begin()
	}
	if x.failed == nil {
		x.failed = out.DescribeHits(x.turn, &r, out.Hits)
	}
	picked, _ := pick(x.until, query.DistinctHits(r.Distinct, r.Shown, out.Hits), true, r.Limit, r.Diversity)
	out.Hits, out.Exhausted, out.Passed = picked.Hits, picked.Exhausted, picked.Passed
	out.Exhausted = out.Exhausted || !hybrid && len(out.Hits) < r.Limit && slices.Contains(out.Truncated, api.TruncatedResults)
	return out
}

// searchList returns what all shards find, in one order.
func searchList(x *scatter, r query.SearchRequest, order func(a, b hit) int) query.SearchResult {
	diversity := r.Diversity
	r.Diversity = query.Diversity{}
	found := make([]query.SearchResult, x.shards)
	var picked query.SearchResult
	front(x, ShardQuery{Search: &r}, r.Limit, order, func(part ShardPart) []query.Hit {
		found[part.Shard-1] = *part.Found
		return part.Found.Hits
	}, func(items []query.Hit, ended bool) (need int) {
		best := query.DistinctHits(r.Distinct, query.Shown{}, items) // The shards have left out what was shown.
		picked, need = pick(x.until, best, ended, r.Limit, diversity)
		return withDuplicates(need, len(items), len(best))
	})
	out := total(x.until, found)
	out.CutFacets(&r)
	out.Hits, out.Passed = picked.Hits, picked.Passed
	out.Exhausted = picked.Exhausted || out.Exhausted && len(out.Hits) < r.Limit
	return out
}

// withDuplicates estimates how many merged items it takes to get need groups. merged and groups are the counts so
// far, which differ because several shards can return the same group.
func withDuplicates(need, merged, groups int) int {
	if need == 0 || merged == groups {
		return need
	}
	return max(need*merged/groups, merged) + need
}

// pick is query.Select for hits.
func pick(turn *budget.Turn, hits []query.Hit, ended bool, limit int, d query.Diversity) (picked query.SearchResult, need int) {
	if limit == 0 {
		return picked, 0
	}
	ranking, need := query.Select(turn, itemsOf(hits), ended, limit, d)
	for _, r := range ranking.Items {
		for hits[0].ID != r.ID {
			hits = hits[1:]
		}
		picked.Hits = append(picked.Hits, hits[0])
	}
	picked.Exhausted, picked.Passed = ranking.Exhausted, ranking.Passed
	return picked, need
}

// total returns what shards have counted for the same search together: the matches, facets, bounds and corrections. Exhausted
// says that one of them is. It has no hits, and is empty if turn ends.
func total(turn *budget.Turn, shards []query.SearchResult) (all query.SearchResult) {
	for _, s := range shards {
		all.Full, all.Exhausted = all.Full || s.Full, all.Exhausted || s.Exhausted
		all.Building = all.Building || s.Building
		all.Relaxed.Add(s.Relaxed)
		if s.Groups != nil && all.Groups == nil {
			all.Groups = &query.Groups{}
		}
	}
	for _, s := range shards {
		hasMatches := s.Full == all.Full && s.Relaxed.Selected == all.Relaxed.Selected // otherwise other shards have better matches
		for i, c := range s.Corrections {
			if i == len(all.Corrections) {
				all.Corrections = append(all.Corrections, c)
				continue
			}
			for j, since := range c.Since { // all shards have the same terms, and show each as their first item with it does
				if a := &all.Corrections[i]; since < a.Since[j] {
					a.Terms[j], a.Since[j] = c.Terms[j], since
				}
			}
		}
		for i, f := range s.Facets {
			if i == len(all.Facets) {
				all.Facets = append(all.Facets, query.Facet{Attribute: f.Attribute, Values: []query.FacetValue{}})
			}
			if hasMatches {
				all.Facets[i].Values = append(all.Facets[i].Values, f.Values...)
			}
		}
		if hasMatches {
			all.Matches, all.Partial = all.Matches+s.Matches, all.Partial+s.Partial
			for attribute, b := range s.Bounds {
				all.Widen(attribute, b)
			}
			all.Truncated.Add(s.Truncated...)
			all.Groups.Add(s.Groups)
		} else {
			all.Partial += s.Matches + s.Partial
		}
	}
	for i := range all.Corrections {
		all.Corrections[i].Distinct()
	}
	for i := range all.Facets {
		if turn.Step() != nil {
			return query.SearchResult{}
		}
		all.Facets[i].Sum()
	}
	return all
}
