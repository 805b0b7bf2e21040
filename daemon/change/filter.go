package change

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Kinds are the kinds of changes.
func Kinds() []string {
	return []string{api.KindItem, api.KindEmbedding, api.KindSignal, api.KindHardNeg, api.KindDelete, api.KindSchema, api.KindTotals, api.KindDeleteUser}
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
}

// Match reports whether c belongs to the feed.
func (f *Filter) Match(c *api.Change) bool {
	if len(f.Collections) > 0 && !slices.Contains(f.Collections, c.Collection) {
		return false
	}
	if c.Kind == api.KindSchema && f.Schemas {
		return true
	}
	everyItem := c.Kind == api.KindDeleteUser // the user may have sent signals for any of them
	return (len(f.Kinds) == 0 || slices.Contains(f.Kinds, c.Kind)) &&
		(everyItem || (f.Item == "" || f.Item == c.Item) && strings.HasPrefix(c.Item, f.Prefix)) &&
		(f.User == "" || f.User == c.User) &&
		(c.Item == "" || f.Part.Has(c.Item)) // a change without an item concerns every part
}

// Bare returns c without its data: what changed, but not to what.
func Bare(c api.Change) api.Change {
	if c.IsMessage() {
		return c
	}
	return api.Change{ID: c.ID, At: c.At, Kind: c.Kind, Collection: c.Collection, Item: c.Item, User: c.User, AsOf: c.AsOf}
}
