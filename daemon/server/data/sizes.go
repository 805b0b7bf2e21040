package data

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Sizes returns the item count and size of each client collection. The counts come from the search index, so
// no items are read.
func (d *Data) Sizes(ctx context.Context, read Read) (api.Collections, Reflected, error) {
	return d.SizesOf(ctx, read, func(string) bool { return true })
}

// SizesOf is like Sizes, but only reads the collections for which include returns true.
func (d *Data) SizesOf(ctx context.Context, read Read, include func(name string) bool) (api.Collections, Reflected, error) {
	out := api.Collections{Collections: []api.CollectionSize{}}
	sharded := map[int]entity.Collection{} // by position in out
	ref, err := d.readUntil(ctx, read, func(view *state.View, _ int64) error {
		all, err := apply.LoadSchemas(view)
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if strings.HasPrefix(name, api.ReservedPrefix) || !include(name) {
				continue
			}
			var counts query.Statistics
			if all[name].Sharded {
				sharded[len(out.Collections)] = *all[name]
			} else {
				counts, err = query.CountsOf(view, *all[name], query.Scope{}, nil)
				if err != nil {
					return err
				}
			}
			size := sizeOf(*all[name], counts)
			size.Bytes, err = bytesOf(view, all[name].ID)
			if err != nil {
				return err
			}
			out.Collections = append(out.Collections, size)
		}
		return nil
	})
	if err == nil && len(sharded) > 0 {
		err = d.Shards.count(ctx, sharded, out.Collections, read, &ref)
	}
	out.Reflects = ref.Reflects
	return out, ref, err
}

// count fills in sizes for the collections in sharded, which is keyed by position in sizes.
func (s *Shards) count(ctx context.Context, sharded map[int]entity.Collection, sizes []api.CollectionSize, read Read, ref *Reflected) error {
	p, err := s.Placement()
	if err != nil {
		return err
	}
	replicated := *ref
	missing := map[int]bool{} // Shared across collections, so that an unresponsive shard causes only one timeout.
	for i, c := range sharded {
		x := s.over(ctx, p, s.query(c, read, replicated))
		x.missing, x.partial = missing, true
		sizes[i] = sizeOf(c, x.statistics(ShardQuery{Words: new("")}))
		sizes[i].Bytes = x.bytes()
		shards := replicated
		sizes[i].UnavailableShards, err = x.end(&shards)
		if err != nil {
			return err
		}
		if shards.AppliedIndex < ref.AppliedIndex {
			*ref = shards
		}
	}
	return nil
}

// bytes sums the collection's size over one replica of each available shard. It returns nil if a replica does
// not report its size.
func (s *scatter) bytes() *uint64 {
	var sum uint64
	if tops := s.responding(s.all(0)); len(tops) > 0 {
		for _, part := range s.read(ShardQuery{Size: true, Tops: tops}) {
			if part.Bytes == nil {
				return nil // The holder has refused the query.
			}
			sum += *part.Bytes
		}
	}
	return &sum
}

// bytesOf estimates the disk space that collection c uses in one store.
func bytesOf(view *state.View, c entity.CollectionID) (*uint64, error) {
	var sum uint64
	for _, r := range slices.Concat(entity.PrimaryRanges(c), entity.DerivedRanges(c)) {
		n, err := view.Size(r.Lower, r.Upper)
		if err != nil {
			return nil, err
		}
		sum += n
	}
	return &sum, nil
}

func sizeOf(c entity.Collection, counts query.Statistics) api.CollectionSize {
	size := api.CollectionSize{Name: c.Name, Sharded: c.Sharded, CreatedIndex: c.Created, Items: counts.Items, UnavailableShards: []api.UnavailableShard{}}
	if counts.Unindexed > 0 {
		size.Indexing = &api.Indexing{Pending: counts.Unindexed}
	}
	return size
}
