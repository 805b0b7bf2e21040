package data

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/change"
)

// Pages returns the first pairs in a range of keys from every shard, for the snapshot of a change feed. Each page reflects the
// index least or a later one, and together they usually have the first limit pairs. Errors: *ShardUnavailableError, *api.Problem,
// those of the replica.
func (s *Shards) Pages(collection string, keys change.Range, least uint64, limit int) ([]change.Page, error) {
	p, err := s.Placement()
	if err != nil {
		return nil, err
	}
	return s.over(context.Background(), p, ShardQuery{Collection: collection, Least: least}).pages(ShardQuery{Range: &keys}, limit)
}

// pages asks every shard for its share of limit pairs of q.Range. Each call is a read of its own, which has the whole deadline.
// Errors: *ShardUnavailableError, *api.Problem.
func (s *scatter) pages(q ShardQuery, limit int) ([]change.Page, error) {
	s.began = time.Now()
	got := s.ask(q, s.shares(limit))
	if _, err := s.end(&Reflected{}); err != nil {
		return nil, err
	}
	pages := make([]change.Page, s.shards)
	for i := range pages {
		pages[i] = *got[i+1].Page
	}
	return pages, nil
}
