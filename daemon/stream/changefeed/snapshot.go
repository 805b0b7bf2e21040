package changefeed

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// snapshotRows is about how many rows of a snapshot one Read returns.
const snapshotRows = 1000

// Snapshots is what snapshots need beside the replica.
type Snapshots struct {
	// KeepLog asks the member to keep its log from an index on for some minutes, as far as it keeps any for feeds. nil: it is not asked.
	KeepLog func(index uint64)
	// Shards returns a page of a range of keys from every shard, each as of the index least or later, and with about limit pairs
	// together. It returns within a deadline of its own. It is required if there are sharded collections.
	Shards func(collection string, keys change.Range, least uint64, limit int) ([]change.Page, error)
}

// span is the log entries from first to last.
type span struct{ first, last uint64 }

// keepLog keeps the log that a snapshot needs until the reader has the changes that came while the rows were read.
func (r *Reader) keepLog() {
	if keep := r.source.Snapshots.KeepLog; keep != nil && r.needs.first != 0 && (r.InSnapshot() || r.at.Index < r.needs.last) {
		keep(r.needs.first)
	}
}

// section is a range of keys whose rows are all in the replica, or all in shards.
type section struct {
	change.Range
	of entity.Collection // zero: the schemas, or facts
	// factsOf is set if the rows are of api.KindApplied, and has the selected collections that they can belong to.
	factsOf []*entity.Collection
}

// sections returns the parts of a snapshot that the filters may select, in the order of their keys. Consumers rely on that order.
func sections(collections map[entity.CollectionID]entity.Collection, filters []change.Filter) []section {
	lower, upper := entity.CollectionBounds()
	all := []section{{Range: change.Range{Lower: lower, Upper: upper}}}
	ids := slices.Sorted(maps.Keys(collections))
	for _, kind := range []struct {
		data entity.DataKind
		line string
	}{
		{entity.DataItem, api.KindItem}, {entity.DataRow, api.KindTotals}, {entity.DataEmbedding, api.KindEmbedding},
		{entity.DataHardNeg, api.KindHardNeg}, {entity.DataInteractions, api.KindInteraction},
	} {
		for _, id := range ids {
			if c := collections[id]; change.MayMatch(kind.line, c.Name, filters...) {
				lower, upper := kind.data.Bounds(id)
				all = append(all, section{Range: change.Range{Lower: lower, Upper: upper}, of: c})
			}
		}
	}

	var selected []*entity.Collection
	for _, id := range ids {
		if c := collections[id]; change.Matches(&api.Change{Kind: api.KindApplied, Collection: c.Name}, filters...) {
			selected = append(selected, new(c))
		}
	}

	all = append(all, factSections(selected, missingCollections(selected, filters))...)
	slices.SortFunc(all, func(a, b section) int { return bytes.Compare(a.Lower, b.Lower) })
	return all
}

// missingCollections returns stand-ins for the collections that a request for facts alone names, but that do not exist.
// Users' tombstones outlive a collection, and a copy of it still needs them.
func missingCollections(existing []*entity.Collection, filters []change.Filter) (missing []*entity.Collection) {
	wantsOnlyFacts := func(f change.Filter) bool { return slices.Equal(f.Kinds, []string{api.KindApplied}) }
	if !slices.ContainsFunc(filters, wantsOnlyFacts) {
		return nil
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(namedBy(filters)))) {
		exists := slices.ContainsFunc(existing, func(c *entity.Collection) bool { return c.Name == name })
		if !exists && change.Matches(&api.Change{Kind: api.KindApplied, Collection: name}, filters...) {
			missing = append(missing, &entity.Collection{Name: name})
		}
	}
	return missing
}

// factSections returns the sections with the receipts, the deleted users and the sources of collections, and with the
// deleted users of the missing ones.
func factSections(collections, missing []*entity.Collection) (all []section) {
	between := func(lower, upper []byte) change.Range { return change.Range{Lower: lower, Upper: upper} }
	if len(collections) > 0 {
		all = append(all, section{Range: between(entity.ReceiptBounds(0, math.MaxUint32)), factsOf: collections})
	}

	// The missing collections go last, because a deletion from all collections is only reported for the first.
	if withMissing := slices.Concat(collections, missing); len(withMissing) > 0 {
		all = append(all, section{Range: between(entity.DeletedUserBounds()), factsOf: withMissing})
	}

	for i, c := range collections {
		all = append(all, section{Range: between(entity.SourceBounds(c.ID)), factsOf: collections[i : i+1]})
	}
	return all
}

// outline is the sections of a snapshot, with everything that they depend on.
type outline struct {
	catalog     *catalog
	filters     []change.Filter
	confined    bool
	collections []string

	sections []section
}

// sectionsLeft returns the sections of r's snapshot, from the one that it has reached.
func (r *Reader) sectionsLeft(c *catalog, filters []change.Filter) []section {
	o := &r.outline
	isCurrent := o.catalog == c && o.confined == r.Confined && slices.Equal(o.collections, r.Collections) && reflect.DeepEqual(o.filters, filters)
	if !isCurrent {
		*o = outline{catalog: c, filters: slices.Clone(filters), confined: r.Confined, collections: r.Collections}
		named := namedBy(filters)
		o.sections = sections(c.only(named), filters)
		if r.Confined {
			o.sections = confineSections(o.sections, r.Collections)
		} else if named != nil {
			o.sections = withSchemasOf(o.sections, named)
		}
	}

	first := sort.Search(len(o.sections), func(i int) bool {
		_, isLeft := o.sections[i].After(r.at.Row)
		return isLeft
	})
	return o.sections[first:]
}

// namedBy returns a superset of the collections that filters select, or nil if they name none.
func namedBy(filters []change.Filter) []string {
	for _, f := range filters {
		if len(f.Collections) > 0 {
			return f.Collections
		}
	}
	return nil
}

// withSchemasOf replaces the section with all schemas by one for each of collections.
func withSchemasOf(all []section, collections []string) []section {
	var each []section
	for _, name := range slices.Compact(slices.Sorted(slices.Values(collections))) {
		key := entity.CollectionKey(name)
		each = append(each, section{Range: change.Range{Lower: key, Upper: successor(key)}})
	}

	schemas, _ := entity.CollectionBounds()
	at := slices.IndexFunc(all, func(s section) bool { return bytes.Equal(s.Lower, schemas) })
	return slices.Replace(all, at, at+1, each...)
}

// readSnapshot returns the next rows of a snapshot. Each call reads another view, so that none stays open while a client
// reads. What changes meanwhile has an index above the one at which the snapshot began, and follows in the log. After an error,
// the position is as before.
func (r *Reader) readSnapshot(log log, limit int, filters ...change.Filter) (rows []*change.Line, err error) {
	if limit <= 0 || limit > snapshotRows {
		limit = snapshotRows
	}
	asOf := log.end.Index
	r.needs = span{r.at.Next(), asOf}
	r.keepLog()
	defer func(before change.Position) {
		if err != nil {
			r.at = before
		}
	}(r.at)
	if r.at.Row == change.BeginSnapshot {
		r.at.Row += "\x00" // still before every row
		rows = append(rows, change.MakeLine(api.Change{Kind: api.KindSnapshot, Phase: "begin", AsOf: asOf}, r.at))
	}
	catalog, err := r.source.catalogOf(log.view)
	if err != nil {
		return nil, err
	}
	salt, _, err := apply.Salt(log.view)
	if err != nil {
		return nil, err
	}
	changed, err := r.changedSchemas(log, catalog, filters)
	if err != nil {
		return nil, err
	}
	limit += len(changed) // otherwise small pages would never get past them
	rows = append(rows, changed...)
	room := scanBytes
	for _, s := range r.sectionsLeft(catalog, filters) {
		keys, ok := s.After(r.at.Row)
		if !ok {
			continue
		}
		if len(rows) >= limit || room <= 0 {
			return rows, nil
		}
		var page change.Page
		switch {
		case s.of.Sharded:
			page, err = r.readShards(log, s.of, keys, limit-len(rows))
		case r.Confined && s.factsOf != nil:
			page, err = readOwnFacts(log.view, keys, limit-len(rows), s.factsOf)
		default:
			page, err = change.ReadPage(log.view, keys, limit-len(rows), room)
		}
		if err != nil {
			return nil, err
		}
		for _, pair := range page.Pairs {
			if len(rows) >= limit {
				return rows, nil
			}
			room -= pair.Bytes()
			if s.factsOf != nil {
				rows, r.at, err = pair.AppendFacts(rows, r.at, s.factsOf, salt, r.Confined)
			} else {
				rows, r.at, err = pair.AppendRows(rows, r.at, catalog.byID, salt, filters...)
			}
			if err != nil {
				return nil, fmt.Errorf("read the data at key %x: %w", pair.Key, err)
			}
		}
		if page.More {
			return rows, nil
		}
		if r.at.Row = string(s.Upper); s.of.Sharded {
			return rows, nil // the shards may have been ahead of the view, and as_of never decreases
		}
	}
	r.at.Row = "" // the log follows
	r.outline = outline{}
	return append(rows, change.MakeLine(api.Change{Kind: api.KindSnapshot, Phase: "end", AsOf: asOf}, r.at)), nil
}

// changedSchemas returns again the schemas that have changed since the snapshot began: the rows that follow may need them.
func (r *Reader) changedSchemas(log log, c *catalog, filters []change.Filter) (rows []*change.Line, err error) {
	if c.lastChange <= r.at.Index {
		return nil, nil
	}

	lower, upper := entity.CollectionBounds()
	it := log.view.Iter(lower, slices.MinFunc([][]byte{upper, append([]byte(r.at.Row), 0)}, bytes.Compare)) // up to the last row
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		c, err := entity.DecodeCollection(entity.CollectionName(it.Key()), it.Value())
		if err != nil {
			return nil, err
		}
		if c.Version <= r.at.Index {
			continue
		}
		row, _, err := change.Row(it.Key(), it.Value(), nil)
		if err != nil {
			return nil, err
		}
		if change.Matches(&row, filters...) {
			row.AsOf = log.end.Index
			rows = append(rows, change.MakeLine(row, r.at))
		}
	}
	return rows, nil
}
