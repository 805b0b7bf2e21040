package data

import (
	"context"

	"github.com/tidaldb/tidal/daemon/change"
	"github.com/tidaldb/tidal/daemon/shard"
)

// Pages returns the first pairs in a range of keys from every shard, for the snapshot of a change feed. Each page reflects the
// index least or a later one, and together they usually have the first limit pairs. Errors: *ShardUnavailableError, *api.Problem,
// those of the replica.
func (s *Shards) Pages(collection string, keys change.Range, least uint64, limit int) ([]change.Page, error) {
	p, err := s.placement()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Deadline)
	defer cancel()
	x := s.over(ctx, p)
	got := x.ask(ShardQuery{Collection: collection, Least: least, Range: &keys}, x.all(shard.FirstItems(limit, len(p.Shards))))
	if _, err := s.end(x, p, &Reflected{}, true); err != nil {
		return nil, err
	}
	pages := make([]change.Page, len(p.Shards))
	for i := range pages {
		pages[i] = *got[i+1].Page
	}
	return pages, nil
}
