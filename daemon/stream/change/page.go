package change

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Range is a half-open key range. Members exchange Range, Page and Pair as JSON, so their field names must
// not change.
type Range struct {
	Lower []byte `json:"lower"`
	Upper []byte `json:"upper"`
}

// Page holds the first key-value pairs in a Range, in key order.
type Page struct {
	Pairs []Pair `json:"pairs"`
	More  bool   `json:"more,omitempty"` // whether the range has more pairs
}

// Pair is a key-value pair from the replicated state or a shard. Snapshot rows are built from pairs.
type Pair struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value,omitempty"`
	// Items replaces Value for a user's history, because its item numbers are local to one store. It lists
	// the item ids, oldest first.
	Items []string `json:"items,omitempty"`
	// Details has one element for each of Items, or none if the record has no times.
	Details []Detail `json:"details,omitempty"`
	AsOf    uint64   `json:"as_of"` // the log index that the pair reflects
}

// Bytes returns the approximate size of p.
func (p Pair) Bytes() int {
	n := len(p.Key) + len(p.Value) + len(p.Details)*detailBytes
	for _, id := range p.Items {
		n += len(id) + 3
	}
	return n
}

// After returns the part of r that remains to be sent when a snapshot is at row, or false if nothing remains.
func (r Range) After(row string) (Range, bool) {
	next := append([]byte(row), 0)
	if key, _, ok := withinUser(row); ok {
		next = key
	}
	if bytes.Compare(next, r.Lower) > 0 {
		r.Lower = next
	}
	return r, bytes.Compare(r.Lower, r.Upper) < 0
}

// ReadPage returns the first pairs in keys. It stops after limit rows or room bytes, but returns at least
// one pair if the range is not empty. A user's history has a row for each interaction, and any other pair has one.
func ReadPage(view *state.View, keys Range, limit, room int) (page Page, err error) {
	asOf := view.Position().Applied.Index
	it := view.Iter(keys.Lower, keys.Upper)
	defer func() { err = errors.Join(err, it.Close()) }()

	ids := itemIDs{view: view}
	defer func() { err = errors.Join(err, ids.close()) }()

	for ok := it.First(); ok; ok = it.Next() {
		if len(page.Pairs) > 0 && (limit <= 0 || room <= 0) {
			page.More = true
			break
		}
		p := Pair{Key: bytes.Clone(it.Key()), AsOf: asOf}
		if c, _, ok := entity.ParseInteractionsKey(p.Key); !ok {
			p.Value = bytes.Clone(it.Value())
		} else {
			p.Items, p.Details, err = itemsIn(ids.get, c, it.Value())
			if err != nil {
				return Page{}, fmt.Errorf("read the interactions at key %x: %w", p.Key, err)
			}
		}

		page.Pairs = append(page.Pairs, p)
		limit -= max(1, len(p.Items))
		room -= p.Bytes()
	}
	return page, it.Error()
}

// AppendRows appends p's rows that match all filters, starting from position at, and returns the position
// after them. collections holds the schemas by id, and salt is the cluster's salt.
func (p Pair) AppendRows(rows []*Line, at Position, collections map[entity.CollectionID]entity.Collection, salt entity.Salt, filters ...Filter) ([]*Line, Position, error) {
	if c, generation, ok := entity.ParseInteractionsKey(p.Key); ok {
		rows, at = p.appendInteractions(rows, at, collections[c], generation, salt, filters)
		return rows, at, nil
	}
	at.Row = string(p.Key)
	row, visible, err := Row(p.Key, p.Value, collections)
	if row.Op == api.OpUnhide && err == nil {
		visible = slices.ContainsFunc(filters, func(f Filter) bool { return f.Unhides })
	}
	if visible && Matches(&row, filters...) {
		if !slices.ContainsFunc(filters, func(f Filter) bool { return f.Exact }) {
			row, _ = rounded(row)
		}
		if !slices.ContainsFunc(filters, func(f Filter) bool { return f.Exact && f.Applied }) {
			row.Created = 0
		}
		row.AsOf = p.AsOf
		rows = append(rows, MakeLine(row, at))
	}
	return rows, at, err
}
