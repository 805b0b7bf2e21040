package memory

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Account tracks the share of a Budget that one store's cache uses. It also serves as that cache's lock,
// because other caches can evict its entries.
type Account struct {
	budget *Budget
	kind   Kind
	pool   *pool

	mu    sync.Mutex
	grown int64 // bytes added since Lock
}

// Open returns a new account, which must be closed.
func (b *Budget) Open(kind Kind) *Account {
	b.accounts[kind].Add(1)
	a := &Account{budget: b, kind: kind, pool: &b.small}
	if kind < Records {
		a.pool = &b.large
	}
	return a
}

// Close returns the memory of all entries to the budget. The cache must no longer be in use. REQUIRES: no Account held.
func (a *Account) Close() {
	b := a.budget
	b.accounts[a.kind].Add(-1)
	b.mu.Lock()
	entries := slices.Clone(a.pool.entries)
	b.mu.Unlock()
	for _, e := range entries {
		if e.account == a {
			a.Lock()
			e.Resize(0)
			a.Unlock()
		}
	}
}

// Lock locks the cache. REQUIRES: no Account held.
func (a *Account) Lock() { a.mu.Lock() }

// Unlock unlocks the cache. If its entries have grown beyond the budget meanwhile, Unlock then evicts entries of any cache.
func (a *Account) Unlock() {
	grown := a.grown
	a.grown = 0
	a.mu.Unlock()
	a.budget.reclaim(grown)
}

// Largest returns the maximum size of a cacheable entry, in bytes.
func (a *Account) Largest() int64 { return a.pool.largest }

// Share returns the budget in bytes divided by the number of stores that have this cache. It is not a limit,
// but a hint for sizing the cache's own bookkeeping. REQUIRES: a is open.
func (a *Account) Share() int64 { return a.budget.limit / a.budget.accounts[a.kind].Load() }

// Free returns how many bytes this cache can add without evicting anything.
func (a *Account) Free() int64 {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return min(a.pool.limit-a.pool.bytes, b.limit-b.large.bytes-b.small.bytes)
}

// CountBuild records that the cache reads a whole collection.
func (a *Account) CountBuild() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.budget.usage[a.kind].Builds++
}

// Admits reports whether a new large entry of the given size would evict only idle entries. It is an
// admission policy for readers that can work without the entry, and prevents thrashing when several
// collections are read alternately.
//
// An entry is idle if it went unused for a whole period. A period lasts until Admits has rejected 256
// entries.
func (a *Account) Admits(bytes int64) bool {
	b, p := a.budget, a.pool
	b.mu.Lock()
	defer b.mu.Unlock()
	room := p.limit - p.bytes
	for i := 0; room < bytes && i < len(p.entries); i++ {
		if e := p.entries[i]; e.lastUse.Load() <= b.previousBegan {
			room += e.bytes
		}
	}
	if room >= bytes {
		return true
	}
	if b.refusals%periodRefusals == 0 {
		b.previousBegan, b.currentBegan = b.currentBegan, p.clock.Load()
	}
	b.refusals++
	b.usage[a.kind].LostBytes += bytes
	return false
}

// Entry accounts for one value of a cache. Its methods require that its Account is held. It must not be copied after Resize.
type Entry struct {
	account *Account
	remove  func()
	lastUse atomic.Uint64 // its pool's logical clock at the last use

	bytes    int64 // written with both the Account and Budget.mu held
	position int   // in pool.entries; guarded by Budget.mu
}

// NewEntry returns an entry of 0 bytes. When the entry is dropped, remove is called with the Account held, on any goroutine. It
// must remove the value from the cache, and may drop other entries of the Account.
func (a *Account) NewEntry(remove func()) Entry {
	return Entry{account: a, remove: remove}
}

// Bytes returns the size of the entry.
func (e *Entry) Bytes() int64 { return e.bytes }

// Touch records a use of the entry. Hits on small entries are frequent, so they write no memory that other entries share.
func (e *Entry) Touch() {
	clock := &e.account.pool.clock
	if e.account.kind < Records {
		e.lastUse.Store(clock.Add(1))
	} else if now := clock.Load(); e.lastUse.Load() != now {
		e.lastUse.Store(now)
	}
}

// Resize sets the entry's size in bytes. An entry larger than Account.Largest is evicted immediately, before
// it can needlessly evict others.
func (e *Entry) Resize(bytes int64) {
	a, growth := e.account, bytes-e.bytes
	b, p := a.budget, a.pool
	if growth == 0 {
		return
	}
	if bytes > p.largest {
		e.evict(bytes)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if e.bytes == 0 {
		e.lastUse.Store(p.clock.Add(1))
		e.position = len(p.entries)
		p.entries = append(p.entries, e)
	} else if bytes == 0 {
		last := len(p.entries) - 1
		p.entries[last].position = e.position
		p.entries[e.position] = p.entries[last]
		p.entries = slices.Delete(p.entries, last, last+1)
	}
	e.bytes = bytes
	a.grown += growth
	p.bytes += growth
	b.usage[a.kind].Bytes += growth
}

// Drop removes the value from its cache, and returns its memory to the budget. Readers that have the value keep it.
func (e *Entry) Drop() {
	e.Resize(0)
	e.remove()
}

// Evict is like Drop, but counts as an eviction for lack of memory.
func (e *Entry) Evict() { e.evict(e.bytes) }

func (e *Entry) evict(bytes int64) {
	e.Drop()
	b := e.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.usage[e.account.kind].Evictions++
	b.usage[e.account.kind].LostBytes += bytes
}
