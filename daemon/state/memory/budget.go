// Package memory limits the total size of a member's read caches, and chooses what they evict.
//
// A member has one Budget. Each cache in each store has an Account with it, and an Entry for each cached
// value. The caches themselves only determine whether a value is valid for a view.
//
// Large entries (signals, codes and samples) take seconds to build, while small ones (records, postings and
// column blocks) take microseconds, so a small entry never evicts a large one. Large entries may use seven
// eighths of the budget. Small entries may use what is left, up to half. Within each size class, eviction is
// approximate LRU across all stores.
//
// Lock order: a store's locks, or the lock under which readers share a build -> Account -> Budget.mu. A
// goroutine holds at most one Account at a time, so it only evicts from other caches after unlocking its own.
// Commits need the last two locks, so neither is held while reading a store.
package memory

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// Kind identifies one of a store's caches.
type Kind uint8

// The caches. Those before Records have large entries.
const (
	Signals Kind = iota
	Codes
	Samples
	Records
	Postings
	Columns

	// Kinds is the number of caches.
	Kinds
)

const (
	// defaultBytes is also the default of the setting state.columns.
	defaultBytes = 512 << 20
	// periodRefusals is the number of rejections that make up one period in Account.Admits.
	periodRefusals = 256
	// stride is a large prime, so that steps of this length visit all entries of a pool, and spread evenly.
	stride = 2654435761
)

// Usage describes one kind of cache, in all stores of a Budget.
type Usage struct {
	Bytes int64 // current memory usage
	// Builds counts the calls of Account.CountBuild, and Evictions the entries that were dropped for lack of memory.
	Builds, Evictions int64
	// LostBytes is the memory of the entries that were evicted, or that Account.Admits has refused.
	LostBytes int64
}

// Budget is the memory that the caches of several stores share. Its methods are safe for concurrent use.
type Budget struct {
	limit    int64
	accounts [Kinds]atomic.Int64 // how many are open

	// mu guards the rest. A hit does not take it.
	mu           sync.Mutex
	large, small pool
	usage        [Kinds]Usage

	// These are the state of Account.Admits: its refusals so far, and the clock of the large entries at the beginning of the current
	// period and of the previous one.
	refusals                    int
	currentBegan, previousBegan uint64
}

// pool holds the entries of one size class.
type pool struct {
	limit, largest int64 // maximum total size and maximum entry size, in bytes
	candidates     int   // how many entries oldest compares
	// clock advances with each new entry, and with each use of a large entry.
	clock atomic.Uint64

	entries []*Entry // the non-empty entries, unordered
	bytes   int64
	hand    uint64 // the position that oldest has looked at last
}

// NewBudget returns a budget of limit bytes, or of 512 MiB if limit is 0.
func NewBudget(limit int64) *Budget {
	limit = cmp.Or(limit, defaultBytes)
	large := limit - limit/8
	return &Budget{
		limit: limit,
		large: pool{limit: large, largest: large, candidates: 1024},
		small: pool{limit: limit / 2, largest: limit / 16, candidates: 8},
	}
}

// Limit returns the size of the budget in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Usage returns the usage of each Kind at one moment.
func (b *Budget) Usage() [Kinds]Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.usage
}

// reclaim evicts entries until usage is within the budget, or until it has freed the given number of bytes.
// That cap stops a commit from paying for a large entry that a reader has just added. REQUIRES: no Account
// held.
func (b *Budget) reclaim(bytes int64) {
	for bytes > 0 {
		e := b.victim()
		if e == nil {
			return
		}
		e.account.Lock()
		if e.bytes > 0 { // Otherwise another goroutine has dropped it meanwhile.
			bytes -= e.bytes
			e.Evict()
		}
		e.account.Unlock()
	}
}

// victim returns the next entry to evict, or nil if usage is within the budget.
func (b *Budget) victim() *Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.large.bytes > b.large.limit:
		return b.large.oldest()
	case b.small.bytes > min(b.small.limit, b.limit-b.large.bytes):
		return b.small.oldest()
	}
	return nil
}

// oldest implements sampled LRU: it returns the least recently used of p.candidates entries. Exact LRU would
// need a lock on every hit. REQUIRES: Budget.mu held; p has entries.
func (p *pool) oldest() (oldest *Entry) {
	for range min(p.candidates, len(p.entries)) {
		p.hand = (p.hand + stride) % uint64(len(p.entries))
		if e := p.entries[p.hand]; oldest == nil || e.lastUse.Load() < oldest.lastUse.Load() {
			oldest = e
		}
	}
	return oldest
}
