package data

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file reports request parameters that cannot work because no item has a suitable value in their
// attribute.

// needs holds the preconditions of one request's parameters.
type needs struct {
	all        []query.Need
	parameters []string // for each need: filter, boost, facets or bounds
}

// needsOf returns r's needs. r's filter must not include the scope's filter, which must not be revealed to
// the token holder.
func needsOf(scope *Scope, r *query.SearchRequest) (n needs) {
	add := func(parameter, path string, kinds filter.Kinds) {
		if scope.Shows(path) {
			n.all = append(n.all, query.Need{Path: path, Kinds: kinds})
			n.parameters = append(n.parameters, parameter)
		}
	}
	addConditions := func(parameter string, f filter.Filter) {
		for _, c := range f.Simple() {
			if c.Within == nil && c.Attribute != filter.ID {
				add(parameter, c.Attribute, c.Kinds())
			}
		}
	}

	addConditions("filter", r.Filter)
	for _, boost := range r.Boosts {
		addConditions("boost", boost.Filter)
	}
	for _, path := range r.Facets {
		add("facets", path, filter.AllKinds)
	}
	for _, path := range r.Bounds {
		add("bounds", path, filter.Numbers)
	}
	return n
}

// unmet returns the names, such as filter.price, of the needs that no part of the collection meets. It
// returns nothing if any survey is nil, because that part might meet any need, or if the collection is empty,
// because no attribute name is wrong yet.
func (n needs) unmet(parts []*query.Survey) (names []string) {
	hasItems := func(s *query.Survey) bool { return s.HasItems }
	if slices.Contains(parts, nil) || !slices.ContainsFunc(parts, hasItems) {
		return nil
	}

	for i, need := range n.all {
		meets := func(s *query.Survey) bool { return !slices.Contains(s.Unmet, i) }
		if !slices.ContainsFunc(parts, meets) {
			names = append(names, n.parameters[i]+"."+need.Path)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// expect records r's needs before its page is read, so that shards can piggyback their surveys on their first
// results and save a round.
func (p *partSet) expect(r *query.SearchRequest) {
	p.needs = needsOf(&p.scope, r)
	if p.shards != nil && len(p.needs.all) > 0 {
		p.shards.needs = p.needs.all
		p.shards.surveys = make([]*query.Survey, p.shards.shards)
	}
}

// unmetNeeds returns the names of the expected needs that no item in scope meets. It is called after results
// have been read.
func unmetNeeds[T any](p *partSet, results []T, attrsOf func(*T) []byte) ([]string, error) {
	switch {
	case len(p.needs.all) == 0:
		return nil, nil
	case p.shards == nil:
		survey, err := query.SurveyOf(p.view, &p.c, p.scope.ofIndex(), p.needs.all, query.Sample(results, attrsOf))
		return p.needs.unmet([]*query.Survey{survey}), err
	case p.shards.stale(): // A lagging replica may not have the first item with an attribute yet.
		return nil, nil
	}
	return p.needs.unmet(p.shards.surveys), nil
}

func attrsOfHit(h *query.Hit) []byte { return h.Attrs }

func attrsOfRanked(r *query.Ranked) []byte { return r.Attrs }

// needsFor returns the needs to send with q, or nil once all of q's shards have returned their surveys.
func (s *scatter) needsFor(q *ShardQuery) []query.Need {
	if s.needs == nil || q.Search == nil && q.Feed == nil {
		return nil
	}
	lacksSurvey := func(top ShardTop) bool { return s.surveys[top.Shard-1] == nil }
	if !slices.ContainsFunc(q.Tops, lacksSurvey) {
		return nil
	}
	return s.needs
}

// sample returns query.Sample of the items in p.
func (p *ShardPart) sample() [][]byte {
	switch {
	case p.Found != nil:
		return query.Sample(p.Found.Hits, attrsOfHit)
	case p.Feed != nil:
		return query.Sample(p.Feed.Items, attrsOfRanked)
	}
	return nil
}
