package feed

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change"
	"github.com/tidaldb/tidal/daemon/entity"
)

// snapshotRows is about how many rows of a snapshot one Read returns.
const snapshotRows = 1000

// readSnapshot returns the next rows of a snapshot. Each call reads another view, so that none stays open while a client
// reads. What changes meanwhile has an index above the one at which the snapshot began, and follows in the log.
func (r *Reader) readSnapshot(log log, limit int, filters ...change.Filter) (rows []*change.Line, err error) {
	if limit <= 0 || limit > snapshotRows {
		limit = snapshotRows
	}
	asOf := log.end.Index
	if r.at.Row == change.BeginSnapshot {
		r.at.Row += "\x00" // still before every row
		rows = append(rows, change.MakeLine(api.Change{Kind: api.KindSnapshot, Phase: "begin", AsOf: asOf}, r.at))
	}
	collections, err := schemas(log)
	if err != nil {
		return nil, err
	}
	for _, c := range collections {
		if c.Sharded && !slices.ContainsFunc(filters, func(f change.Filter) bool {
			return len(f.Collections) > 0 && !slices.Contains(f.Collections, c.Name)
		}) {
			return nil, api.NewProblem(api.CodeSharded, fmt.Sprintf(
				"collection %q is sharded, and a change feed cannot begin with its data: select replicated collections, or begin at a position", c.Name))
		}
	}
	if rows, err = r.changedSchemas(log, rows, filters); err != nil {
		return nil, err
	}
	_, upper := entity.DataBounds()
	it := log.view.Iter(append([]byte(r.at.Row), 0), upper) // right after the last row
	defer func() { err = errors.Join(err, it.Close()) }()
	at, bytes := r.at, 0
	for ok := it.First(); ok; ok = it.Next() {
		if len(rows) >= limit || bytes >= scanBytes {
			r.at = at
			return rows, nil
		}
		at.Row, bytes = string(it.Key()), bytes+len(it.Value())
		row, visible, err := change.Row(it.Key(), append([]byte(nil), it.Value()...), collections)
		if err != nil {
			return nil, fmt.Errorf("read the data at key %x: %w", it.Key(), err)
		}
		if visible && change.Matches(&row, filters...) {
			row.AsOf = asOf
			rows = append(rows, change.MakeLine(row, at))
		}
	}
	if err := it.Error(); err != nil {
		return nil, err
	}
	r.at.Row = "" // the log follows
	return append(rows, change.MakeLine(api.Change{Kind: api.KindSnapshot, Phase: "end", AsOf: asOf}, r.at)), nil
}

// changedSchemas adds again the schemas that have changed since the snapshot began: the rows that follow may need them.
func (r *Reader) changedSchemas(log log, rows []*change.Line, filters []change.Filter) (_ []*change.Line, err error) {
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

// schemas returns the collections by id.
func schemas(log log) (all map[entity.CollectionID]entity.Collection, err error) {
	all = map[entity.CollectionID]entity.Collection{}
	it := log.view.Iter(entity.CollectionBounds())
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		c, err := entity.DecodeCollection(entity.CollectionName(it.Key()), it.Value())
		if err != nil {
			return nil, err
		}
		all[c.ID] = c
	}
	return all, nil
}
