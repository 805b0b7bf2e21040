package data

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Pages returns the first key-value pairs in keys from every shard, for a change feed snapshot. Each page
// reflects log index least or later, and together they usually cover the first limit pairs. It returns a
// *ShardUnavailableError if a shard does not respond.
func (s *Shards) Pages(collection string, keys change.Range, least uint64, limit int) ([]change.Page, error) {
	p, err := s.Placement()
	if err != nil {
		return nil, err
	}
	return s.over(context.Background(), p, ShardQuery{Collection: collection, Least: least}).pages(ShardQuery{Range: &keys}, limit)
}

// pages asks every shard for its share of limit key-value pairs in q.Range. Each call is a separate read with
// the full deadline. Errors are of type *ShardUnavailableError or *api.Problem.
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
