package columns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// compareRecords returns an error unless Get returns what the view has, for the first items of a collection and its other records.
func compareRecords(view *state.View, collection entity.CollectionID, items int) error {
	keys := [][]byte{entity.CollectionKey("default"), entity.IndexKey(collection), entity.AppendRowKey(nil, collection, "i0")}
	for i := range items {
		keys = append(keys, entity.AppendItemKey(nil, collection, fmt.Sprint("i", i)), entity.AppendEmbeddingKey(nil, collection, fmt.Sprint("i", i)))
	}
	for _, key := range keys {
		got, found, err := Get(view, key)
		want, exists, other := view.Get(key)
		if err := errors.Join(err, other); err != nil {
			return err
		}
		if found != exists || !bytes.Equal(got, want) {
			return fmt.Errorf("key %q has %q at revision %d, want %q", key, got, view.Revision(), want)
		}
	}
	return nil
}

func randomEmbedding(rng *rand.Rand, items int) command.Embedding {
	return command.Embedding{Item: fmt.Sprint("i", rng.IntN(items)), Vector: vectortest.Bytes(vectortest.Unclustered(8, rng.Int()))}
}

func TestGet_ReturnsWhatTheViewHas(t *testing.T) {
	t.Parallel()
	const items = 30
	id := entity.DefaultCollection().ID
	for _, budget := range []int64{0, 1, 16 << 10} {
		g, rng := loaded(t, budget, items), rand.New(rand.NewPCG(uint64(budget), 0))
		views := []*state.View{g.view()}
		for step := range 100 {
			g.write(randomWrites(rng, "default", items, 3)...)
			g.write(randomEmbedding(rng, items), randomEmbedding(rng, items))
			if step%10 == 0 {
				g.write(command.Index{Most: 256})
			}
			views = append(views, g.view())
			for range rng.IntN(3) {
				check(t, compareRecords(views[max(0, len(views)-1-rng.IntN(4))], id, items))
			}
			check(t, compareRecords(views[rng.IntN(len(views))], id, items))
		}
		for _, kind := range []entity.DataKind{entity.DataEmbedding, entity.DataItem} {
			before := g.view()
			check(t, compareRecords(before, id, items))
			g.commit(func(b *state.Batch) { b.DeleteRange(kind.Bounds(id)) })
			check(t, errors.Join(compareRecords(before, id, items), compareRecords(g.view(), id, items)))
		}
		checkBudget(t, g.budget, g.view())
	}
}

func TestGetThrough_ReadsAnEmbeddingAgainOnlyAfterItHasChanged(t *testing.T) {
	t.Parallel()
	g, rng := loaded(t, 0, 1), rand.New(rand.NewPCG(1, 0))
	key := entity.AppendEmbeddingKey(nil, entity.DefaultCollection().ID, "i0")
	for i, step := range []struct {
		write    command.Record
		wantRead bool
	}{{randomEmbedding(rng, 1), true}, {signal("i0", 1000), false}, {randomEmbedding(rng, 1), true}, {signal("i0", 1000), false}} {
		g.write(step.write)
		view, read := g.view(), false
		_, found, err := GetThrough(view, func(key []byte) ([]byte, bool, error) {
			read = true
			return view.Get(key)
		}, key)
		check(t, err)
		if !found || read != step.wantRead {
			t.Errorf("step %d: found is %t and read is %t, want true and %t", i, found, read, step.wantRead)
		}
	}
}

func TestPreload_CachesRecordsOnlyIfTheyAllFit(t *testing.T) {
	t.Parallel()
	const items, vectorBytes = 60, 8 * entity.FloatBytes
	id := entity.DefaultCollection().ID
	lower, upper := entity.DataEmbedding.Bounds(id)

	for budget, wantReads := range map[int64]int{1 << 20: 0, 16 << 10: items} {
		g := loaded(t, budget, items)
		for i := range items {
			g.write(command.Embedding{Item: fmt.Sprint("i", i), Vector: vectortest.Bytes(vectortest.Unclustered(8, i))})
		}
		view := g.view()
		check(t, Preload(view, lower, upper, items, vectorBytes))

		reads := 0
		read := func(key []byte) ([]byte, bool, error) {
			reads++
			return view.Get(key)
		}
		for i := range items {
			_, _, err := GetThrough(view, read, entity.AppendEmbeddingKey(nil, id, fmt.Sprint("i", i)))
			check(t, err)
		}
		if reads != wantReads {
			t.Errorf("with a budget of %d bytes, %d embeddings were read from the store, want %d", budget, reads, wantReads)
		}

		// Preloading from an old view must not hide a later write.
		g.write(command.Embedding{Item: "i0", Vector: vectortest.Bytes(vectortest.Unclustered(8, items))})
		check(t, Preload(view, lower, upper, items, vectorBytes))
		check(t, compareRecords(g.view(), id, items))
	}
}

// Every read looks up the lost indexes, which most clusters do not have.
func TestGetThrough_ReadsTheLostIndexesAgainOnlyAfterTheyHaveChanged(t *testing.T) {
	t.Parallel()
	g, key := loaded(t, 0, 1), entity.LostIndexesKey()
	reads := 0
	isFound := func() bool {
		view := g.view()
		_, found, err := GetThrough(view, func(key []byte) ([]byte, bool, error) {
			reads++
			return view.Get(key)
		}, key)
		check(t, err)
		return found
	}

	first, second := isFound(), isFound()
	if first || second || reads != 1 {
		t.Errorf("two lookups of the absent key returned %t and %t after %d reads, want one read", first, second, reads)
	}

	g.commit(func(b *state.Batch) { b.Set(key, entity.LostIndexes{{After: 1, Before: 9}}.Encode()) })
	if !isFound() {
		t.Error("the cache hides the new record")
	}
}

func TestGet_KeepsRecordsInUpToHalfOfTheBudget(t *testing.T) {
	t.Parallel()
	const budget, items = 16 << 10, 60
	g, rng := loaded(t, budget, items), rand.New(rand.NewPCG(1, 0))
	for range items {
		g.write(randomEmbedding(rng, items))
	}
	check(t, compareRecords(g.view(), entity.DefaultCollection().ID, items))
	if used := g.budget.Usage()[memory.Records].Bytes; used <= budget/4 || used > budget/2 {
		t.Errorf("the records take %d bytes, want more than a quarter of %d and at most half", used, budget)
	}
}

func TestGet_KeepsRecordsWhileSignalsAreWritten(t *testing.T) {
	t.Parallel()
	g, key := loaded(t, 0, 1), entity.AppendItemKey(nil, entity.DefaultCollection().ID, "i0")
	before, _, err := Get(g.view(), key)
	check(t, err)
	g.write(signal("i0", 1000))
	view := g.view()
	after, _, err := Get(view, key)
	check(t, err)
	if &before[0] != &after[0] {
		t.Error("the item was read again")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	view.Until(ctx)
	if _, _, err := Get(view, key); !errors.Is(err, context.Canceled) {
		t.Errorf("past the deadline the error is %v", err)
	}
}
