package main

import (
	"context"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"

	"golang.org/x/sync/errgroup"
)

const (
	dimension     = 384
	neighbours    = 10
	vectorQueries = 100
	leastRecall   = 0.97

	latentDimension = 64
	clusters        = 500
	noise           = 0.3 // its length, beside a vector of length 1
)

// space makes vectors that resemble embeddings of texts: clusters of unequal size in a space of fewer dimensions with a
// falling spectrum, and some noise.
type space struct{ axes, centres [][]float32 }

func newSpace() space {
	r := rand.New(rand.NewPCG(3, 4))
	var s space
	for range dimension {
		axis := normal(r, latentDimension)
		for i := range axis {
			axis[i] /= float32(math.Sqrt(float64(i + 8)))
		}
		s.axes = append(s.axes, axis)
	}
	for range clusters {
		s.centres = append(s.centres, normal(r, latentDimension))
	}
	return s
}

// vector returns the nth vector, which has the length 1.
func (s space) vector(n int) []float32 {
	r := rand.New(rand.NewPCG(5, uint64(n)))
	latent := normal(r, latentDimension)
	for i, x := range s.centres[zipf(r, clusters)] {
		latent[i] += x
	}
	v := make([]float32, dimension)
	for i := range v {
		v[i] = dot(s.axes[i], latent)
	}
	normalize(v)
	for i := range v {
		v[i] += float32(r.NormFloat64() * noise / math.Sqrt(dimension))
	}
	normalize(v)
	return v
}

func normal(r *rand.Rand, n int) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(r.NormFloat64())
	}
	return v
}

func normalize(v []float32) {
	length := float32(math.Sqrt(float64(dot(v, v))))
	for i := range v {
		v[i] /= length
	}
}

func dot(a, b []float32) (sum float32) {
	for i, x := range a {
		sum += x * b[i]
	}
	return sum
}

// literal returns v as both JSON and pgvector read it, rounded to five decimals.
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

// truth compares each query with the vectors of all items, and returns the nearest ones.
func (s space) truth(items []item, queries [][]float32) [][]neighbour {
	all := make([][]neighbour, len(queries))
	for n, it := range items {
		v := s.vector(n)
		for q, best := range all {
			cosine := dot(queries[q], v)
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

// vectorSides gives every item an embedding, and returns the sides of the row with their recall. pgvector gets the first
// of several sizes of its list of candidates that reaches leastRecall.
func (b *bench) vectorSides(ctx context.Context) (sides []side, note string, err error) {
	s := newSpace()
	var queries [][]float32
	ours, theirs := side{server: b.tidal}, side{server: b.postgres}
	for q := range vectorQueries {
		v := s.vector(b.items + q)
		queries = append(queries, v)
		ours.requests = append(ours.requests, request{path: "/search", body: fmt.Sprintf(`{"limit":%d,"vector":%s}`, neighbours, literal(v))})
		theirs.requests = append(theirs.requests, request{body: fmt.Sprintf("select id, attributes from embeddings order by v <#> '%s' limit %d", literal(v), neighbours)})
	}
	log.Print("loading vectors")
	group, loading := errgroup.WithContext(ctx)
	group.Go(func() error { return b.tidal.loadVectors(loading, b.data, s) })
	if b.postgres != nil {
		group.Go(func() error { return b.postgres.loadVectors(loading, b.data, s) })
	}
	truth := s.truth(b.data.items, queries)
	if err := group.Wait(); err != nil {
		return nil, "", err
	}
	share, err := recall(ctx, ours, truth)
	note = fmt.Sprintf("recall@%d %.3f", neighbours, share)
	if err != nil || b.postgres == nil {
		return []side{ours}, note, err
	}
	var candidates int
	for _, candidates = range []int{20, 40, 60, 100, 150, 200, 400, 1000} {
		if _, err := b.postgres.ids(ctx, request{body: fmt.Sprint("set hnsw.ef_search = ", candidates)}); err != nil {
			return nil, "", err
		}
		if share, err = recall(ctx, theirs, truth); err != nil || share >= leastRecall {
			break
		}
	}
	return []side{ours, theirs}, fmt.Sprintf("%s, %.3f with ef_search %d", note, share, candidates), err
}
