package data

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Listing items scans their keys in rounds, seeking directly to a filter's matches if there are few. These
// limits bound the work per request.
const (
	roundItems = 8192     // examined per round and store
	roundBytes = 16 << 20 // likewise
	listRounds = 8
	listTime   = time.Second // no new round starts after this
	listBytes  = 4 << 20     // attribute bytes at which a page ends
)

// Selection selects items by filter or by id. Members exchange it as JSON.
type Selection struct {
	Filter filter.Filter `json:"filter,omitempty"`
	IDs    []string      `json:"ids,omitempty"` // ascending; empty means any
}

// matcher returns a function that decodes an item's key and value and reports whether s selects it. The
// attributes alias value.
func (s Selection) matcher() func(key, value []byte) (api.ListedItem, bool, error) {
	matches := s.Filter.Matcher()
	return func(key, value []byte) (api.ListedItem, bool, error) {
		_, _, id, _ := entity.ParseDataKey(key)
		item, err := entity.DecodeItem(value)
		if err != nil {
			return api.ListedItem{}, false, fmt.Errorf("read item %q: %w", id, err)
		}
		_, named := slices.BinarySearch(s.IDs, id)
		return api.ListedItem{ID: id, Version: item.Version, Attrs: item.Attrs}, (named || len(s.IDs) == 0) && matches(id, item.Attrs), nil
	}
}

// read is like change.ReadPage, but returns only the selected items in c. If page.More is set, the last pair
// marks where the scan stopped, and is included even if it is not selected.
func (s Selection) read(view *state.View, c entity.Collection, keys change.Range, limit, room int) (page change.Page, err error) {
	if len(s.IDs) == 0 && len(s.Filter) > 0 {
		ids, few, err := query.IDsOf(view, c, s.Filter, limit)
		if err != nil || few && len(ids) == 0 {
			return page, err
		}
		s.IDs = ids
	}

	it := view.Iter(keys.Lower, keys.Upper)
	defer closing.Into(&err, it)
	matches, examined, examinedBytes := s.matcher(), 0, 0
	next := it.Next
	if len(s.IDs) > 0 {
		next = func() bool {
			_, _, id, _ := entity.ParseDataKey(it.Key())
			i, _ := slices.BinarySearch(s.IDs, id+"\x00")
			return i < len(s.IDs) && it.SeekGE(entity.AppendItemKey(nil, c.ID, s.IDs[i]))
		}
	}
	for ok := it.First(); ok && !page.More; ok = next() {
		value := it.Value()
		_, selected, err := matches(it.Key(), value)
		if err != nil {
			return change.Page{}, err
		}
		examined, examinedBytes = examined+1, examinedBytes+len(value)
		if selected {
			limit, room = limit-1, room-len(it.Key())-len(value)
		}
		page.More = limit <= 0 || room <= 0 || examined >= roundItems || examinedBytes >= roundBytes
		if selected || page.More {
			if err := view.Turn().Hold(len(value)); err != nil {
				return change.Page{}, err
			}
			page.Pairs = append(page.Pairs, change.Pair{Key: bytes.Clone(it.Key()), Value: bytes.Clone(value)})
		}
	}
	return page, it.Error()
}

// ListRequest requests a page of a collection's items in id order.
type ListRequest struct {
	Collection string
	Selection
	Limit int // at least 1
	Read
	Page Page // Offset is ignored
}

// Items returns a page of items. Its cursor holds an id, so paging returns every item that exists throughout
// exactly once. With IDs, only the last page can be short. It returns a *ShardUnavailableError if a shard
// does not respond.
func (d *Data) Items(ctx context.Context, req ListRequest) (out api.ItemList, ref Reflected, err error) {
	how := plan{collection: req.Collection, Read: req.Read, queued: len(req.IDs) == 0}
	ref, _, err = d.readParts(ctx, how, func(p partSet) (err error) {
		out, err = listItems(p.turn, p.c.ID, req, func(keys change.Range, limit int) ([]change.Page, error) {
			return p.pages(req.Selection, keys, limit)
		})
		return err
	})
	out.Reflects = ref.Reflects
	return out, ref, err
}

// listItems fills a page for req. read must return the first key-value pairs in keys from each store, about
// limit in total.
func listItems(turn *budget.Turn, c entity.CollectionID, req ListRequest, read func(keys change.Range, limit int) ([]change.Page, error)) (api.ItemList, error) {
	out := api.ItemList{Items: []api.ListedItem{}}
	_, after, err := decodeIDCursor(req.Page.Next, req.Page.List)
	if err != nil {
		return out, err
	}
	matches, fields, size := req.matcher(), query.NewProjection(req.Page.Fields), 0
	for round, start := 0, time.Now(); len(req.IDs) > 0 || round == 0 || round < listRounds && time.Since(start) < listTime; round++ {
		var keys change.Range
		keys.Lower, keys.Upper = entity.DataItem.Bounds(c)
		if after != "" {
			keys.Lower = entity.AppendItemKey(nil, c, after+"\x00")
		}
		if i, _ := slices.BinarySearch(req.IDs, after+"\x00"); i < len(req.IDs) {
			keys.Lower = entity.AppendItemKey(nil, c, req.IDs[i])
		} else if len(req.IDs) > 0 {
			return out, nil
		}
		pages, err := read(keys, req.Limit-len(out.Items)+1) // Read one extra item to detect a next page.
		if err != nil {
			return out, err
		}
		pairs, more := mergePages(pages)
		for _, p := range pairs {
			if err := turn.Step(); err != nil {
				return out, err
			}

			item, selected, err := matches(p.Key, p.Value)
			if err != nil {
				return out, err
			}
			if selected && (len(out.Items) == req.Limit || size >= listBytes) {
				out.Next = encodeIDCursor(req.Page.List, 0, after)
				return out, nil
			}
			after = item.ID
			if !selected {
				continue
			}
			if req.Page.Fields != nil {
				item.Attrs = fields.Of(item.Attrs)
			}
			out.Items, size = append(out.Items, item), size+len(item.Attrs)
		}
		if !more {
			return out, nil
		}
	}
	out.Next = encodeIDCursor(req.Page.List, 0, after)
	return out, nil
}

// mergePages merges pages in key order, up to the last key that all stores have examined, and reports whether
// any store has more.
func mergePages(pages []change.Page) (pairs []change.Pair, more bool) {
	var end []byte
	for _, page := range pages {
		pairs = append(pairs, page.Pairs...)
		if n := len(page.Pairs); page.More && n > 0 && (!more || bytes.Compare(page.Pairs[n-1].Key, end) < 0) {
			end, more = page.Pairs[n-1].Key, true
		}
	}
	pairs = slices.DeleteFunc(pairs, func(p change.Pair) bool { return more && bytes.Compare(p.Key, end) > 0 })
	slices.SortFunc(pairs, func(a, b change.Pair) int { return bytes.Compare(a.Key, b.Key) })
	return pairs, more
}
