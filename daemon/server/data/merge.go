package data

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// mergeBytes limits the size of the existing items merged in one write. It is below listBytes, so a single
// page covers them all.
const mergeBytes = 512 << 10

// merger merges the patches of one write.
type merger struct {
	*Data
	left    map[int]command.Item // remaining patches, by position in the write
	written proxy.Written
}

// Merge is like Begin, for a write of items whose attributes are JSON Merge Patches. It must run on the
// leader. Each patch is atomic, as in Patch, but creates the item if it does not exist. Merge returns once
// every patch has an outcome. It returns an *api.Problem if the write contains any other kind of record, and
// otherwise fails in the same cases as Items and Write.
func (d *Data) Merge(ctx context.Context, write proxy.Write) (func() (proxy.Written, error), error) {
	m := merger{Data: d, left: map[int]command.Item{}}
	for records := command.MakeRecords(write.Data); records.Next(); {
		if _, keyed := records.Key(); keyed || records.Kind() != command.RecordItem {
			return nil, api.BadField("merge", "accepts only items without a key")
		}
		m.left[len(m.left)] = records.Item()
	}
	for len(m.left) > 0 {
		if err := m.mergeSome(ctx); err != nil && !errors.Is(err, errWritten) {
			if m.written.ID.Index > 0 {
				err = api.NewProblem(api.CodeOutcomeUnknown, api.ProblemOf(err).Detail+"; some of the items were merged")
			}
			return nil, err
		}
	}
	return func() (proxy.Written, error) { return m.written, nil }, nil
}

// mergeSome commits one write with the next patch for a batch of items in one collection. It skips items that
// other clients write concurrently, and returns errWritten if none remain.
func (m *merger) mergeSome(ctx context.Context) error {
	var list ListRequest
	first := map[string]int{}
	for _, place := range slices.Sorted(maps.Keys(m.left)) {
		item := m.left[place]
		if _, repeated := first[item.ID]; !repeated && (list.Limit == 0 || item.Collection == list.Collection) {
			first[item.ID], list.Collection = place, item.Collection
			list.Limit++
		}
	}
	w, err := m.watch(ctx, watched{collection: list.Collection})
	if err != nil {
		return err
	}
	defer m.watches.remove(w)
	list.IDs, list.MinIndex = slices.Sorted(maps.Keys(first)), w.barrier.Index
	found, _, err := m.Items(ctx, list)
	if err != nil {
		return err
	}
	merged, size := map[string][]byte{}, 0
	for i := 0; i < len(list.IDs) && size < mergeBytes; i++ {
		id, attrs := list.IDs[i], []byte(nil)
		if len(found.Items) > 0 && found.Items[0].ID == id {
			attrs, found.Items = found.Items[0].Attrs, found.Items[1:]
		}
		size += len(attrs)
		attrs, err = record.Patch(m.left[first[id]].Attrs).Apply(attrs)
		if err != nil {
			p := api.ProblemOf(err)
			m.refuse(first[id], command.Refusal{Code: string(p.Code), Detail: p.Detail})
			continue
		}
		merged[id] = attrs
	}
	var places []int
	wait, _, err := m.beginUnwritten(ctx, w, nil, slices.Sorted(maps.Keys(merged)), func(id string) command.Record {
		places = append(places, first[id])
		delete(m.left, first[id])
		return command.Item{Collection: list.Collection, ID: id, Attrs: merged[id]}
	})
	if err != nil {
		return err
	}
	res, err := wait()
	if err != nil {
		return err
	}
	for _, r := range res.Refused {
		m.refuse(places[r.Record], r)
	}
	m.written.ID = res.ID
	return nil
}

func (m *merger) refuse(place int, r command.Refusal) {
	r.Record = place
	m.written.Refused = append(m.written.Refused, r)
	delete(m.left, place)
}
