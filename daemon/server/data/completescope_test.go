package data

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

const lamps = 40

// syncCatalogue writes items whose text and stock depend on a run. An entry indexes none of so many long items.
func (x *twins) syncCatalogue(title string, run int) {
	var w command.Write
	for i := range lamps {
		attrs := fmt.Appendf(nil, `{"stock":%d,"text":"run%d %s","title":%q}`, run, run, strings.Repeat("a ", 400), title)
		for _, c := range []string{"whole", "parts"} {
			w.Records = append(w.Records, command.Item{Collection: c, ID: fmt.Sprint(title, i), Attrs: attrs})
		}
	}
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
}

// readOfLamps returns how many lamps a complete read with a scope finds.
type readOfLamps func(ctx context.Context, d *Data, collection string, scope *Scope) (found int, degraded bool, err error)

func searchLamps(ctx context.Context, d *Data, collection string, scope *Scope) (int, bool, error) {
	r := query.SearchRequest{Collection: collection, Text: "lamp", Facets: []string{"title"}, Complete: true}
	found, _, err := d.Search(ctx, SearchRequest{SearchRequest: r, Read: Read{Scope: scope}})
	return found.Facets["title"]["lamp"], found.Degraded, err
}

func feedLikeALamp(ctx context.Context, d *Data, collection string, scope *Scope) (int, bool, error) {
	onlyLamps := filter.Filter{{Attribute: "title", Values: []string{"lamp"}}}
	r := FeedRequest{Collection: collection, Like: []string{"lamp0"}, Filter: onlyLamps, Limit: lamps, Complete: true, Read: Read{Scope: scope}}
	found, _, err := d.Feed(ctx, r)
	return len(found.Results) + 1, found.Degraded, err
}

// newPairWithLamps returns a pair with indexed lamps, and a scope that has the items in stock.
func newPairWithLamps(t *testing.T) (*pair, *Scope) {
	x := newTwins(t, 2)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))
	x.declare(entity.DefaultCollection().Schema)
	x.syncCatalogue("lamp", 1)
	x.index()

	inStock, err := filter.Parse("stock>0")
	if err != nil {
		t.Fatal(err)
	}
	return pairOf(x), &Scope{Items: inStock}
}

// declare gives both collections a schema.
func (x *twins) declare(schema entity.Schema) {
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
	})
}

// startRead begins a read, and returns once it waits or has ended. end fails the test unless the read has found all lamps.
func startRead(t *testing.T, read readOfLamps, p *pair, collection string, scope *Scope) (end func()) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		found, degraded, err := read(ctx, p.entry, collection, scope)
		if found != lamps || degraded {
			err = errors.Join(err, fmt.Errorf("the read finds %d of %d lamps, and is degraded: %t", found, lamps, degraded))
		}
		ended <- err
	}()
	synctest.Wait()

	return func() {
		t.Helper()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func TestScope_CompleteReadWaitsForItemsThatAreRewrittenMeanwhile(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]readOfLamps{"search": searchLamps, "feed": feedLikeALamp} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, scope := newPairWithLamps(t)
				p.x.syncCatalogue("chair", 1)
				end := startRead(t, read, p, "whole", scope)

				// The read's backlog is gone, but the scope hides the former words of the lamps.
				p.x.index()
				p.x.syncCatalogue("lamp", 2)
				<-time.After(time.Second)
				synctest.Wait()

				p.x.index()
				end()
			})
		})
	}
}

func TestScope_ReindexingHidesOnlyWordsOfHiddenAttributes(t *testing.T) {
	t.Parallel()
	type weights = map[string]int
	for name, tc := range map[string]struct {
		settings []weights // Reindexing finishes only for the first.
		want     int
	}{
		"a new weight":                {[]weights{{"title": 3, "text": 1}, {"title": 5, "text": 1}}, lamps},
		"one visible field less":      {[]weights{{"title": 3, "text": 1}, {"title": 3}}, lamps},
		"two changes":                 {[]weights{{"title": 3}, {"title": 4, "text": 1}, {"title": 5}}, lamps},
		"one hidden field less":       {[]weights{{"title": 3, "stock": 1}, {"title": 3}}, 0},
		"a hidden field before that":  {[]weights{{"title": 3, "stock": 1}, {"title": 3}, {"title": 5}}, 0},
		"a hidden field for a moment": {[]weights{{"title": 3}, {"title": 3, "stock": 1}, {"title": 5}}, 0},
		"all attributes before that":  {[]weights{nil, {"title": 3}, {"title": 5}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p, _ := newPairWithLamps(t)
			for i, fields := range tc.settings {
				schema := entity.DefaultCollection().Schema
				schema.Search = new(entity.DefaultSearch())
				for _, field := range slices.Sorted(maps.Keys(fields)) {
					schema.Search.Fields = append(schema.Search.Fields, entity.SearchField{Name: field, Weight: fields[field]})
				}
				p.x.declare(schema)
				if i == 0 {
					p.x.index()
				}
			}

			for _, c := range bothCollections {
				r := SearchRequest{Read: Read{Scope: &Scope{Scope: api.Scope{Attributes: []string{"title", "text"}}}}}
				r.Collection, r.Text = c, "lamp"
				found, _, err := p.entry.Search(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				if *found.Matches != tc.want || !found.Degraded {
					t.Errorf("%s has %d matches, want %d; degraded: %t", c, *found.Matches, tc.want, found.Degraded)
				}
			}
		})
	}
}

func TestScope_CompleteReadDoesNotWaitForNewItems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, scope := newPairWithLamps(t)
		p.x.syncCatalogue("chair", 1)
		end := startRead(t, searchLamps, p, "whole", scope)

		p.x.index()
		p.x.syncCatalogue("table", 1)
		end()
	})
}

func TestScope_CompleteFeedOfShardsWaitsForTheGivenItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, scope := newPairWithLamps(t)
		schema := entity.DefaultCollection().Schema
		schema.Search = &entity.Search{Language: "german"}
		p.x.declare(schema)
		end := startRead(t, feedLikeALamp, p, "parts", scope)

		p.x.index()
		end()
	})
}

// A copy may begin to index its items again between two rounds of a read.
func TestScatter_IsBehindIfAnyRoundWas(t *testing.T) {
	t.Parallel()
	for name, behind := range map[string]ShardPart{
		"search": {Found: &query.SearchResult{Unindexed: 3}},
		"traits": {Traits: &query.Traits{Unindexed: 3}},
		"feed":   {Feed: &query.Ranking{Unindexed: 3}},
	} {
		x := &scatter{shards: 1, missing: map[int]bool{}, behind: map[int]uint64{}}
		for _, part := range []ShardPart{{Statistics: &query.Statistics{}}, behind, {Statistics: &query.Statistics{}}} {
			x.read = func(ShardQuery) map[int]ShardPart { return map[int]ShardPart{1: part} }
			x.ask(ShardQuery{}, x.all(0))
		}
		if got := x.unindexed(); got != 3 {
			t.Errorf("%s: the read lacks %d items, want 3", name, got)
		}
	}
}
