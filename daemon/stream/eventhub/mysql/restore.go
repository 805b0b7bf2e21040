package mysql

import (
	"bytes"
	"context"
	"slices"
)

// verifyEvery is the number of scans between routine comparisons of the events' contents, which find rows
// that were updated in place.
const verifyEvery = 10

// fetch reads the events with the given ids, and keeps the newest as a witness for detecting a database
// restore. A restore loses the newest events first, so as long as the witnesses are unchanged, every id in
// the hub still refers to the same event.
func (r *reader) fetch(ctx context.Context, from tables, ids []uint64) ([]event, error) {
	found, err := from.events(ctx, ids)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	if newest, n := found[len(found)-1], len(r.witnesses); n == 0 || newest.id > r.witnesses[n-1].id {
		r.witnesses = append(r.witnesses, newest)
	}
	return found, nil
}

// reused reports whether MySQL has assigned a witness's id to a different event. A missing witness proves
// nothing, because old events may be deleted, so in that case the next scan compares the contents of all
// events.
func (r *reader) reused(ctx context.Context) (bool, error) {
	if len(r.witnesses) == 0 {
		return false, nil
	}
	var ids []uint64
	for _, w := range r.witnesses {
		ids = append(ids, w.id)
	}
	found, err := r.tables.events(ctx, ids)
	if err != nil {
		return false, err
	}
	for _, e := range found {
		i, _ := slices.BinarySearch(ids, e.id)
		if w := r.witnesses[i]; e.cluster != w.cluster || e.kind != w.kind || e.at != w.at || !bytes.Equal(e.payload, w.payload) {
			return true, nil
		}
	}
	if len(found) < len(ids) {
		r.trusting = 0
	}
	r.witnesses = slices.Clone(found[max(len(found)-1, 0):])
	return false, nil
}
