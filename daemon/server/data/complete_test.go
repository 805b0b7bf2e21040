package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

func (pairReplica) WaitApplied(context.Context, uint64) error { return nil }

// loadBatch writes more items with a word than an entry indexes.
func (x *twins) loadBatch(word string, items int) { x.loadTitled(word, word, items) }

// loadTitled is loadBatch for items whose ids begin with prefix.
func (x *twins) loadTitled(prefix, word string, items int) {
	var w command.Write
	for i := range items {
		attrs := fmt.Appendf(nil, `{"text":%q,"title":%q}`, strings.Repeat("filler ", 100), word)
		for _, c := range []string{"whole", "parts"} {
			w.Records = append(w.Records, command.Item{Collection: c, ID: fmt.Sprint(prefix, i), Attrs: attrs})
		}
	}
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
}

// indexStep indexes some items in each store.
func (x *twins) indexStep() {
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 256}}})}))
	view := x.store.NewView()
	defer func() { _ = view.Close() }() // It was only read.
	for _, part := range x.parts {
		if _, err := part.Index(x.schemas(view)); err != nil {
			x.t.Fatal(err)
		}
	}
}

// searchWhile searches with require=complete, and calls step each time that the search waits.
func (p *pair) searchWhile(t *testing.T, collection string, limit time.Duration, step func(round int)) (found api.SearchAnswer, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		found, _, err = p.entry.Search(ctx, SearchRequest{SearchRequest: query.SearchRequest{Collection: collection, Text: "mug", Complete: true}})
	}()

	for round := 0; ; round++ {
		synctest.Wait()
		step(round)
		select {
		case <-ended:
			return found, err
		case <-time.After(lastIndexPoll):
		}
	}
}

const mugs = 1000

func newPairWithMugs(t *testing.T) *pair {
	x := newTwins(t, 2)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))
	stock(x, 0, rand.New(rand.NewPCG(1, 0)))
	x.loadBatch("mug", mugs)
	return pairOf(x)
}

// Other clients write faster than the index follows, so it never catches up. The search must not wait for their items.
func TestSearch_WaitsOnlyForTheItemsThatArePendingWhenItArrives(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPairWithMugs(t)
		found, err := p.searchWhile(t, "whole", time.Second, func(round int) {
			p.x.loadBatch(fmt.Sprint("other", round, "x"), 400)
			p.x.indexStep()
		})
		if err != nil || *found.Matches != mugs || found.Degraded {
			t.Fatalf("%+v, %v; want all %d items, and not degraded", found, err, mugs)
		}
		if now := p.search(t, query.SearchRequest{Collection: "whole", Text: "mug"}); now.Indexing == nil {
			t.Fatal("no items were pending any more, so the test has shown nothing")
		}
	})
}

// Another client rewrites older items faster than the index follows, and those have the lower numbers.
func TestSearch_IsNotStarvedByItemsThatAreRewritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPairWithMugs(t)
		p.x.loadTitled("later", "mug", mugs)
		found, err := p.searchWhile(t, "whole", 5*time.Second, func(round int) {
			p.x.loadTitled("mug", fmt.Sprint("mug version", round), mugs)
			p.x.indexStep()
		})
		if err != nil || *found.Matches != 2*mugs {
			t.Fatalf("%+v, %v; want all %d items", found, err, 2*mugs)
		}
	})
}

// lateCopies are those of a pair, but refuse reads while they are behind.
type lateCopies struct {
	*pair
	behind atomic.Bool
	report copies.Holder
}

func (c *lateCopies) Holders(shard.Placement, int) []copies.Holder { return []copies.Holder{c.report} }

func (c *lateCopies) Read(ctx context.Context, number int, least, hope uint64, from func(*state.View) error) error {
	if c.behind.Load() {
		return errors.New("the copy is behind")
	}
	return c.pair.Read(ctx, number, least, hope, from)
}

func TestSearch_WaitsForCopiesThatLackTheClientsWrite(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, isSilent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPairWithMugs(t)
			p.x.index()
			late := &lateCopies{pair: p, report: copies.Holder{Member: 1, Late: isSilent}}
			late.behind.Store(true)
			p.entry.Shards.Copies, p.holder.Shards.Copies = late, late
			defer time.AfterFunc(5*time.Second, func() { late.behind.Store(false) }).Stop()

			req := SearchRequest{Read: Read{MinIndex: 1}, SearchRequest: query.SearchRequest{Collection: "parts", Text: "mug", Complete: true}}
			found, _, err := p.entry.Search(t.Context(), req)
			if _, failed := errors.AsType[*ShardUnavailableError](err); failed != isSilent || !failed && (err != nil || *found.Matches != mugs) {
				t.Fatalf("with a holder that is silent: %t, the result is %+v, %v", isSilent, found.Matches, err)
			}
		})
	}
}

func TestSearch_WaitsForAChangeOfTheSettingsUntilItsDeadline(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, collection := range []string{"whole", "parts"} {
		synctest.Test(t, func(t *testing.T) {
			p := newPairWithMugs(t)
			p.x.write(func(c string) command.Record {
				schema := entity.DefaultCollection().Schema
				schema.Search = &entity.Search{Language: "german"}
				return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
			})

			began := time.Now()
			_, err := p.searchWhile(t, collection, time.Second, func(int) {})
			if waited := time.Since(began); !errors.As(err, new(*query.IndexBehindError)) || waited != 900*time.Millisecond {
				t.Fatalf("%s: while nothing is indexed, the search ends after %v with %v; want index_behind just before its deadline", collection, waited, err)
			}

			found, err := p.searchWhile(t, collection, time.Minute, func(int) { p.x.indexStep() })
			if err != nil || *found.Matches != mugs || found.Degraded {
				t.Fatalf("%s: %+v, %v; want all %d items, and not degraded", collection, found, err, mugs)
			}
		})
	}
}
