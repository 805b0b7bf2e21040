package data

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

// Scope is the part of a collection that a scoped token may see. The zero Scope is the whole collection.
type Scope struct {
	api.Scope
	Items filter.Filter // the parsed Filter
}

// ofIndex returns the part of s that queries need.
func (s *Scope) ofIndex() query.Scope {
	return query.Scope{Filter: s.Items, SomeAttributes: s.Attributes != nil, Shows: s.Attributes, NoSKU: !s.Shows(entity.SKUAttribute)}
}

// checkTexts returns an error if c searches an attribute that s hides. The index does not record which
// attribute a word came from, so any full-text match could leak its contents.
func (s *Scope) checkTexts(c *entity.Collection) error {
	if s.hidesTexts(c) {
		return api.NewProblem(api.CodeNotAllowed, fmt.Sprintf("the collection %q searches attributes that the token may not see; "+
			"to use q and like, list the searched attributes in its search.fields setting, and allow all of them in the token", c.Name))
	}
	return nil
}

// hidesTexts reports whether a collection may search an attribute that s hides.
func (s *Scope) hidesTexts(c *entity.Collection) bool {
	if s.Attributes == nil {
		return false
	}
	fields := c.Searched().Fields
	return len(fields) == 0 || slices.ContainsFunc(fields, func(f entity.SearchField) bool { return !s.Shows(f.Name) })
}

// lookUp returns the items with the given ids that are in scope, omitting any whose shard does not respond.
func (p *partSet) lookUp(ids []string) ([]query.Hit, error) {
	found, err := p.aside(query.SearchRequest{Filter: filter.Filter{{Attribute: filter.ID, Values: ids}}, Limit: len(ids)})
	return found.Hits, err
}

// inScope returns the ids of the items that lookUp finds.
func (p *partSet) inScope(ids []string) (map[string]bool, error) {
	hits, err := p.lookUp(ids)
	have := map[string]bool{}
	for _, h := range hits {
		have[h.ID] = true
	}
	return have, err
}

// checkLike rejects a seed item that the scope hides, with the same error as if it did not exist.
func (p *partSet) checkLike(ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	if err := p.scope.checkTexts(&p.c); err != nil || len(p.scope.Items) == 0 {
		return err
	}
	have, err := p.inScope(ids)
	if err != nil || p.shards != nil && len(p.shards.missing) > 0 { // The feed will be empty anyway.
		return err
	}
	if p.shards != nil {
		if err := p.shards.checkIndexed(); err != nil { // The shards were not searched, so the items may well exist.
			return err
		}
	}
	return query.CheckExist(ids, func(id string) bool { return have[id] })
}

// hideReasons removes out-of-scope items from a feed's explanations.
func (p *partSet) hideReasons(items []query.Ranked) error {
	var ids []string
	for _, item := range items {
		if item.Explanation != nil {
			ids = append(ids, item.Explanation.Because...)
		}
	}
	if len(ids) == 0 || len(p.scope.Items) == 0 {
		return nil
	}
	slices.Sort(ids)
	have, err := p.inScope(slices.Compact(ids))
	for _, item := range items {
		if e := item.Explanation; e != nil {
			e.Because = slices.DeleteFunc(slices.Clone(e.Because), func(id string) bool { return !have[id] })
		}
	}
	return err
}
