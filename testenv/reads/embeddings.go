package main

import (
	"context"
	"fmt"
	"log"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
)

const (
	dimension     = 384
	neighbours    = 10
	vectorQueries = 100
	leastRecall   = 0.97
	// itemsPerWarming sets the number of cache warm-up searches for Tidal: one per this many items.
	// PostgreSQL's caches are already warm from building its index.
	itemsPerWarming = 10

	// centresWithin is the longest that Tidal waits before starting to train centroids that are due.
	centresWithin = 25 * time.Second
)

// literal formats v, rounded to five decimals, in a syntax that is valid for both JSON and pgvector.
func literal(v []float32) string {
	b := []byte{'['}
	for _, x := range v {
		b = append(strconv.AppendInt(b, int64(math.Round(float64(x)*1e5)), 10), "e-5,"...)
	}
	b[len(b)-1] = ']'
	return string(b)
}

type neighbour struct {
	id     string
	cosine float32
}

// trueNeighbours computes each query's exact nearest neighbours by brute force.
func trueNeighbours(s vectortest.Space, items []item, queries [][]float32) [][]neighbour {
	all := make([][]neighbour, len(queries))
	for n, it := range items {
		v := s.Vector(n)
		for q, best := range all {
			cosine := vectortest.Dot(queries[q], v)
			if at := sort.Search(len(best), func(i int) bool { return best[i].cosine < cosine }); at < neighbours {
				all[q] = slices.Insert(best[:min(len(best), neighbours-1)], at, neighbour{it.ID, cosine})
			}
		}
	}
	return all
}

// recall returns the share of the true neighbours that a server finds.
func recall(ctx context.Context, s side, truth [][]neighbour) (float64, error) {
	found := 0
	for q, want := range truth {
		ids, err := s.server.ids(ctx, s.requests[q])
		if err != nil {
			return 0, err
		}
		for _, n := range want {
			if slices.Contains(ids, n.id) {
				found++
			}
		}
	}
	return float64(found) / float64(neighbours*len(truth)), nil
}

// vectorSides gives every item an embedding, and returns the servers to compare with a note on their recall.
// pgvector uses the first candidate list size that reaches leastRecall. Unless cold is set, Tidal's embedding
// cache is warmed.
func (b *bench) vectorSides(ctx context.Context, cold bool) (sides []side, note string, err error) {
	s := vectortest.NewSpace(dimension)
	var queries [][]float32
	for q := range vectorQueries {
		queries = append(queries, s.Vector(b.items+q))
	}
	// Repeated queries would be served from the caches, so the timed runs use fresh vectors. The fixed ones
	// are only for measuring recall.
	sideOf := func(to server, ask func(v []float32) request) side {
		x := side{server: to, fresh: func() request {
			b.freshVectors++
			return ask(s.Vector(b.items + vectorQueries + b.freshVectors))
		}}
		for _, v := range queries {
			x.requests = append(x.requests, ask(v))
		}
		return x
	}
	ours := sideOf(b.tidal, func(v []float32) request {
		return request{path: "/search", body: fmt.Sprintf(`{"limit":%d,"vector":%s}`, neighbours, literal(v))}
	})
	theirs := sideOf(b.postgres, func(v []float32) request {
		return request{path: fmt.Sprint("select id, attributes from embeddings order by v <#> $1 limit ", neighbours), body: literal(v)}
	})
	log.Print("loading vectors")
	group, loading := errgroup.WithContext(ctx)
	group.Go(func() error { return b.tidal.once(loading, "vectors", b.tidal.loadVectors) })
	if b.postgres != nil && !b.postgres.hasVectors {
		b.postgres.hasVectors = true
		group.Go(func() error { return b.postgres.loadVectors(loading, b.data, s) })
	}
	truth := trueNeighbours(s, b.data.items, queries)
	if err := group.Wait(); err != nil {
		return nil, "", err
	}
	share, err := recall(ctx, ours, truth) // these searches also put the codes in order
	note = fmt.Sprintf("recall@%d %.3f", neighbours, share)
	for n := 0; err == nil && !cold && n < b.items/itemsPerWarming; n++ {
		err = ours.server.send(ctx, ours.fresh())
	}
	if err != nil || b.postgres == nil {
		return []side{ours}, note, err
	}
	var candidates int
	for _, candidates = range []int{20, 40, 60, 100, 150, 200, 400, 1000} {
		if _, err := b.postgres.ids(ctx, request{body: fmt.Sprint("set hnsw.ef_search = ", candidates)}); err != nil {
			return nil, "", err
		}
		share, err = recall(ctx, theirs, truth)
		if err != nil || share >= leastRecall {
			break
		}
	}
	return []side{ours, theirs}, fmt.Sprintf("%s, %.3f with ef_search %d", note, share, candidates), err
}
