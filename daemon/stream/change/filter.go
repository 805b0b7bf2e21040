package change

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Kinds are the kinds of changes.
func Kinds() []string {
	return []string{api.KindItem, api.KindEmbedding, api.KindSignal, api.KindHardNeg, api.KindDelete, api.KindSchema, api.KindTotals, api.KindDeleteUser, api.KindDeleteCollection}
}

// Filter selects the changes of a feed. An empty field matches every change.
type Filter struct {
	Collections []string
	Kinds       []string
	Item        string // id of the item
	Prefix      string // of the id of the item
	User        string
	Part        Part

	// Schemas selects all schema changes of the collections, whatever else the filter selects.
	Schemas bool
	// Interactions adds the lines of that kind, whatever Kinds has.
	Interactions bool
	// Exact leaves the mantissas in totals. A reader has to ask for them.
	Exact bool
	// Applied allows the lines of that kind, and adds receipts to changes.
	Applied bool
	// Unhides adds a snapshot row for each item that a user has unhidden.
	Unhides bool
}

// asksFor reports false for a kind that readers get only on request, unless one of the filters requests it.
func asksFor(kind string, filters []Filter) bool {
	switch kind {
	case api.KindInteraction:
		return slices.ContainsFunc(filters, func(f Filter) bool { return f.Interactions })
	case api.KindApplied:
		return slices.ContainsFunc(filters, func(f Filter) bool { return f.Applied })
	}
	return true
}

// Match reports whether c belongs to the feed.
func (f *Filter) Match(c *api.Change) bool {
	if len(f.Collections) > 0 && !slices.Contains(f.Collections, c.Collection) {
		return false
	}
	if c.Kind == api.KindSchema && f.Schemas {
		return true
	}
	if c.Kind == api.KindDeleteCollection { // it concerns every item and every user
		return f.hasKind(c.Kind)
	}
	everyItem := c.Kind == api.KindDeleteUser // the user may have sent signals for any of them
	return f.hasKind(c.Kind) &&
		(everyItem || (f.Item == "" || f.Item == c.Item) && strings.HasPrefix(c.Item, f.Prefix)) &&
		(f.User == "" || f.User == c.User || hashes(c, f.User)) &&
		(c.Item == "" || f.Part.Has(c.Item)) // a change without an item concerns every part
}

// hasKind reports whether f selects a kind. Whoever can learn of a user also learns that the user was deleted.
func (f *Filter) hasKind(kind string) bool {
	switch {
	case len(f.Kinds) == 0, kind == api.KindInteraction, slices.Contains(f.Kinds, kind):
		return true
	case kind == api.KindDeleteUser:
		return f.Interactions || slices.Contains(f.Kinds, api.KindSignal) || slices.Contains(f.Kinds, api.KindHardNeg)
	}
	return false
}

// MayMatch reports whether the filters select any changes of a kind in a collection.
func MayMatch(kind, collection string, filters ...Filter) bool {
	coarse := make([]Filter, len(filters))
	for i, f := range filters {
		coarse[i] = Filter{Collections: f.Collections, Kinds: f.Kinds, Interactions: f.Interactions}
	}
	return Matches(&api.Change{Kind: kind, Collection: collection}, coarse...)
}

// Collections returns the names that a list with commas selects. A name can contain commas, so the whole list is one of them.
func Collections(list string) []string {
	if !strings.Contains(list, ",") {
		return []string{list}
	}
	return append(strings.Split(list, ","), list)
}

// rounded returns c without the mantissas of its totals, and whether it had any. It does not change the map of c, which readers share.
func rounded(c api.Change) (_ api.Change, changed bool) {
	c.Totals = maps.Clone(c.Totals)
	for name, t := range c.Totals {
		changed, t.Mantissa = changed || t.Mantissa != "", ""
		c.Totals[name] = t
	}
	return c, changed
}

// Bare returns c without its data: what changed, but not to what.
func Bare(c api.Change) api.Change {
	if c.IsMessage() {
		return c
	}
	return api.Change{ID: c.ID, At: c.At, Kind: c.Kind, Collection: c.Collection, Item: c.Item, User: c.User, UserHash: c.UserHash, Salt: c.Salt, AsOf: c.AsOf}
}
