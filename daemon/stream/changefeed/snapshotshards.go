package changefeed

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// readShards returns the first pairs in a range of a sharded collection, as if they came from one store.
//
// Consumers rely on as_of never decreasing, and apply a row's as_of to the absent keys that follow it.
// However, each shard is read at its own index, at or after the end of l. A pair that has not changed since
// the end of l is therefore given that index, and the page ends at the first pair that has changed. The next
// page is read at a later index.
func (r *Reader) readShards(l log, c entity.Collection, keys change.Range, limit int) (change.Page, error) {
	pages, err := r.source.Snapshots.Shards(c.Name, keys, l.end.Index, limit)
	if err != nil {
		return change.Page{}, err
	}
	page, newest := merge(pages), l.end.Index
	for _, p := range page.Pairs {
		newest = max(newest, p.AsOf)
	}
	if newest == l.end.Index {
		return joinUsers(page), nil
	}
	changed, err := r.changedSince(l, c.Name, newest)
	if err != nil || changed.schema { // the rows may need a schema that was not sent yet
		return change.Page{More: true}, err
	}
	return joinUsers(changed.cut(page, l.end.Index)), nil
}

// merge combines the shards' pages in key order. It stops at the smallest last key of any truncated page,
// because that shard's later keys have not been read yet.
func merge(pages []change.Page) (all change.Page) {
	var last []byte
	for _, p := range pages {
		all.Pairs = append(all.Pairs, p.Pairs...)
		if n := len(p.Pairs); p.More && (!all.More || bytes.Compare(p.Pairs[n-1].Key, last) < 0) {
			all.More, last = true, p.Pairs[n-1].Key
		}
	}
	all.Pairs = slices.DeleteFunc(all.Pairs, func(p change.Pair) bool { return all.More && bytes.Compare(p.Key, last) > 0 })
	slices.SortStableFunc(all.Pairs, func(a, b change.Pair) int { return bytes.Compare(a.Key, b.Key) })
	return all
}

// joinUsers merges each user's records from different shards into one pair. It uses the lowest of their
// indexes, which is safe because applying an interaction twice is harmless.
func joinUsers(page change.Page) change.Page {
	joined := page.Pairs[:0]
	for _, p := range page.Pairs {
		if n := len(joined); n > 0 && bytes.Equal(joined[n-1].Key, p.Key) {
			joined[n-1] = joinRecords(joined[n-1], p)
			continue
		}
		joined = append(joined, p)
	}
	page.Pairs = joined
	return page
}

// joinRecords concatenates the interactions in a and b, keeping Details aligned with Items. Interactions
// without a timestamp are older, so they come first.
func joinRecords(a, b change.Pair) change.Pair {
	if len(a.Details) > 0 && len(b.Details) == 0 {
		a, b = b, a
	}
	a.Items, a.Details, a.AsOf = slices.Concat(a.Items, b.Items), slices.Concat(a.Details, b.Details), min(a.AsOf, b.AsOf)
	if len(a.Details) > 0 {
		a.Details = append(make([]change.Detail, len(a.Items)-len(a.Details)), a.Details...)
	}
	return a
}

// touched records what a range of log entries changed in a collection.
type touched struct {
	items  map[string]bool
	users  map[string]bool // by id, and by hash in hex
	schema bool
}

// cut truncates page after the first pair that t has touched, and sets AsOf to asOf on the pairs before it.
func (t touched) cut(page change.Page, asOf uint64) change.Page {
	for i, p := range page.Pairs {
		_, _, item, user := entity.ParseDataKey(p.Key)
		if _, _, ok := entity.ParseInteractionsKey(p.Key); ok {
			hash := entity.InteractionsUser(p.Key)
			user = hex.EncodeToString(hash[:])
		}
		if t.items[item] || t.users[user] {
			page.Pairs = slices.DeleteFunc(page.Pairs, func(o change.Pair) bool { return bytes.Compare(o.Key, p.Key) > 0 })
			page.More = true
			break
		}
		page.Pairs[i].AsOf = asOf
	}
	return page
}

// changedSince returns the changes to collection from the end of l up to at least index upto.
func (r *Reader) changedSince(l log, collection string, upto uint64) (touched, error) {
	t := touched{items: map[string]bool{}, users: map[string]bool{}}
	ctx, cancel := context.WithTimeout(context.Background(), aheadWait)
	defer cancel()
	_ = l.replica.WaitApplied(ctx, upto) // However the wait ends, look returns the current state.
	now, err := r.source.look()
	if err != nil {
		return t, err
	}
	defer func() { _ = now.view.Close() }()
	if err := now.continues(l.end, change.Filter{Collections: []string{collection}}); err != nil {
		return t, err
	}
	if now.end.Index < upto {
		return t, &AheadError{After: change.Position{History: l.end.History, Index: upto, Record: change.Whole}, Applied: now.end.Index, Waited: aheadWait}
	}
	salt, _, err := apply.Salt(now.view)
	if err != nil {
		return t, err
	}
	now.end.Index = upto
	for next := l.end.Next(); next <= upto; {
		run, err := now.read(next, change.Filter{Collections: []string{collection}, Interactions: true})
		if errors.Is(err, raft.ErrCompacted) {
			return t, &CompactedError{After: r.at, Oldest: l.end}
		}
		if err != nil {
			return t, err
		}
		for _, e := range run {
			for _, line := range e.lines {
				t.add(&line.Change, salt)
			}
			next = e.index + 1
		}
	}
	return t, nil
}

func (t *touched) add(c *api.Change, salt entity.Salt) {
	t.schema = t.schema || c.Kind == api.KindSchema || c.Kind == api.KindDeleteCollection
	if c.Item != "" {
		t.items[c.Item] = true
	}
	if c.UserHash != "" {
		t.users[c.UserHash] = true
	}
	if c.User != "" {
		hash := salt.User(c.User)
		t.users[c.User], t.users[hex.EncodeToString(hash[:])] = true, true
	}
}
