package memory

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

// cache keeps entries by name.
type cache struct {
	account *Account
	entries map[string]*Entry
}

func newCache(b *Budget, kind Kind) *cache { return &cache{b.Open(kind), map[string]*Entry{}} }

// use adds an entry or uses it again, and gives it a size.
func (c *cache) use(name string, bytes int64) {
	c.account.Lock()
	defer c.account.Unlock()
	c.useLocked(name, bytes)
}

func (c *cache) useLocked(name string, bytes int64) {
	e := c.entries[name]
	if e == nil {
		e = new(c.account.NewEntry(func() { delete(c.entries, name) }))
		c.entries[name] = e
	}
	e.Touch()
	e.Resize(bytes)
}

func (c *cache) fill(count int, bytes int64) {
	for i := range count {
		c.use(fmt.Sprint(i), bytes)
	}
}

func wantEntries(t *testing.T, c *cache, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(c.entries)); !slices.Equal(got, want) {
		t.Errorf("the cache of %s has %q, want %q", labels[c.account.kind], got, want)
	}
}

func wantBytes(t *testing.T, b *Budget, kind Kind, want int64) {
	t.Helper()
	if got := b.Usage()[kind].Bytes; got != want {
		t.Errorf("%s take %d bytes, want %d", labels[kind], got, want)
	}
}

func TestBudget_EvictsTheOldestEntryOfAnyCache(t *testing.T) {
	t.Parallel()
	b := NewBudget(800)
	signals, shard, codes := newCache(b, Signals), newCache(b, Signals), newCache(b, Codes)
	signals.use("a", 300)
	codes.use("b", 300)
	signals.use("a", 300)
	shard.use("c", 300)
	wantEntries(t, signals, "a")
	wantEntries(t, codes)
	shard.use("too large", 701)
	wantEntries(t, signals, "a")
	wantEntries(t, shard, "c")
	if got, want := b.Usage(), ([Kinds]Usage{Signals: {Bytes: 600, Evictions: 1, LostBytes: 701}, Codes: {Evictions: 1, LostBytes: 300}}); got != want {
		t.Errorf("the usage is %+v, want %+v", got, want)
	}
}

func TestBudget_SmallEntriesTakeWhatLargeOnesLeave(t *testing.T) {
	t.Parallel()
	b := NewBudget(800)
	signals, records := newCache(b, Signals), newCache(b, Records)
	records.fill(100, 10)
	wantBytes(t, b, Records, 400)
	signals.use("a", 700)
	wantBytes(t, b, Records, 100)
	records.fill(100, 10)
	wantBytes(t, b, Records, 100)
	wantEntries(t, signals, "a")
}

func TestBudget_KeepsSmallEntriesThatAreInUse(t *testing.T) {
	t.Parallel()
	b := NewBudget(4000)
	records, postings := newCache(b, Records), newCache(b, Postings)
	postings.use("hot", 10)
	for i := range 1000 {
		records.use(fmt.Sprint(i), 10)
		if postings.entries["hot"] == nil {
			t.Fatalf("record %d has displaced an entry that was just used", i)
		}
		postings.use("hot", 10)
	}
}

// A commit that adds a few bytes does not do the evictions of a reader that has added many.
func TestUnlock_EvictsOnlyForItsOwnGrowth(t *testing.T) {
	t.Parallel()
	b := NewBudget(8000)
	records, reader, commit := newCache(b, Records), newCache(b, Codes), newCache(b, Signals)
	records.fill(200, 10)
	reader.account.Lock()
	reader.useLocked("segment", 6990)
	commit.use("watch", 10)
	wantBytes(t, b, Records, 1990)
	reader.account.Unlock()
	wantBytes(t, b, Records, 1000)
}

func TestAdmits_DisplacesOnlyIdleEntries(t *testing.T) {
	t.Parallel()
	b := NewBudget(800)
	signals, codes := newCache(b, Signals), newCache(b, Codes)
	signals.use("idle", 300)
	signals.use("in use", 300)
	if !codes.account.Admits(100) {
		t.Error("an entry that fits was refused")
	}
	for range periodRefusals + 1 {
		if codes.account.Admits(400) {
			t.Fatal("an entry was admitted before a period had passed")
		}
		signals.use("in use", 300)
	}
	for range 3 * periodRefusals {
		if codes.account.Admits(401) {
			t.Fatal("an entry was admitted that would displace one in use")
		}
		signals.use("in use", 300)
	}
	if !codes.account.Admits(400) {
		t.Fatal("an idle entry has kept another one out")
	}
	codes.use("segment", 400)
	wantEntries(t, signals, "in use")
}

func TestBudget_HoldsWhileCachesEvictEachOtherAndClose(t *testing.T) {
	t.Parallel()
	const limit = 10_000
	b := NewBudget(limit)
	caches := make([]*cache, 3*Kinds)
	var users sync.WaitGroup
	for i := range caches {
		c, rng := newCache(b, Kind(i)%Kinds), rand.New(rand.NewPCG(uint64(i), 0))
		caches[i] = c
		users.Go(func() {
			for range 1000 {
				c.use(fmt.Sprint(rng.IntN(20)), 1+rng.Int64N(700))
			}
			if i >= int(Kinds) {
				c.account.Close()
			}
		})
	}
	users.Wait()
	var total int64
	for kind, c := range caches[:Kinds] {
		var sum int64
		for _, e := range c.entries {
			sum += e.Bytes()
		}
		wantBytes(t, b, Kind(kind), sum)
		total += sum
	}
	if total > limit {
		t.Errorf("the caches take %d bytes of %d", total, limit)
	}
}
