package state

import (
	"bytes"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/state/layer"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// Derived is an in-memory cache that readers build from a store. It lives as long as the store is open.
type Derived interface {
	// Committing is called with the writes of each commit, in order, before any view can show them. Commits wait for it, and
	// it must not call the store. It may iterate over writes several times, until it returns.
	Committing(revision uint64, writes iter.Seq[Write])
}

// Write is one operation in a Batch. Its slices are valid until Derived.Committing returns.
type Write struct {
	Op    Op
	Key   []byte
	Value []byte // for OpDeleteRange, the upper bound
}

// DeletesWithin reports whether w is an OpDeleteRange that overlaps the keys in [lower, upper).
func (w Write) DeletesWithin(lower, upper []byte) bool {
	return w.Op == OpDeleteRange && bytes.Compare(w.Key, upper) < 0 && bytes.Compare(lower, w.Value) < 0
}

// Op is the kind of a Write.
type Op uint8

// Each Op corresponds to a Batch method.
const (
	OpSet Op = iota
	OpAppend
	OpDelete
	OpDeleteRange
)

// derived holds the Derived values of a store.
type derived struct {
	budget *memory.Budget
	caches [memory.Kinds]atomic.Value // the results of CacheOf, so that a hit need not take mu

	mu        sync.Mutex
	values    []Derived         // created on demand; append-only
	accounts  []*memory.Account // the caches' memory accounts
	announced uint64            // the revision of the commit that began last
}

// Revision identifies the view's contents. It increases with every commit, and is only comparable between
// views of the same open store.
func (v *View) Revision() uint64 { return v.revision }

// CacheOf returns the cache of the given kind for v's store. The first call builds it with create, which
// receives the cache's memory account and the revision after which it will be notified of every commit. That
// revision may be later than v's. The store closes the account. CacheOf fails only if v has failed.
func CacheOf[T Derived](v *View, kind memory.Kind, create func(account *memory.Account, revision uint64) T) (cache T, err error) {
	if v.err != nil {
		return cache, v.err
	}
	d := &v.s.derived
	if cache, ok := d.caches[kind].Load().(T); ok {
		return cache, nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if cache, ok := d.caches[kind].Load().(T); ok { // Another reader has just built it.
		return cache, nil
	}

	account := d.budget.Open(kind)
	cache = create(account, d.announced)
	d.accounts = append(d.accounts, account)
	d.values = append(d.values, cache)
	d.caches[kind].Store(cache)
	return cache, nil
}

// announce passes a commit's writes to every Derived.
func (d *derived) announce(revision uint64, writes layer.Writes) {
	d.mu.Lock()
	d.announced = revision
	values := d.values
	d.mu.Unlock()
	for _, value := range values {
		value.Committing(revision, writesOf(writes))
	}
}

// release frees the caches explicitly, because callers may keep a pointer to a closed store. REQUIRES: no
// view is open.
func (d *derived) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, account := range d.accounts {
		account.Close()
	}
	d.values = nil
	clear(d.caches[:])
}

func writesOf(writes layer.Writes) iter.Seq[Write] {
	ops := [...]Op{layer.Set: OpSet, layer.Insert: OpSet, layer.Append: OpAppend, layer.Delete: OpDelete, layer.DeleteRange: OpDeleteRange}
	return func(yield func(Write) bool) {
		for w := range writes.All() {
			if !yield(Write{ops[w.Op], w.Key, w.Value}) {
				return
			}
		}
	}
}
