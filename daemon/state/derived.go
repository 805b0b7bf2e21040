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
	values    []keyedDerived    // created on demand; append-only
	accounts  []*memory.Account // the caches' memory accounts
	announced uint64            // the revision of the commit that began last
}

type keyedDerived struct {
	key   any
	value Derived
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
	value := d.valueFor(kind, func(_ int64, revision uint64) Derived {
		account := d.budget.Open(kind)
		d.accounts = append(d.accounts, account)
		return create(account, revision)
	})
	d.caches[kind].Store(value)
	return value.(T), nil
}

// Derived returns the store's Derived value. The first call builds it with create, which receives the budget
// in bytes and a revision, as described for CacheOf. Derived fails only if v has failed.
//
// Deprecated: Use CacheOf. This value's memory does not count towards the budget.
func (v *View) Derived(create func(budget int64, revision uint64) Derived) (Derived, error) {
	return v.DerivedFor(nil, create)
}

// DerivedFor is like Derived, but returns a separate cache for each key. As with context values, key must be
// comparable and should have a type defined in the caller's package.
//
// Deprecated: Use CacheOf. This value's memory does not count towards the budget.
func (v *View) DerivedFor(key any, create func(budget int64, revision uint64) Derived) (Derived, error) {
	if v.err != nil {
		return nil, v.err
	}
	return v.s.derived.valueFor(key, create), nil
}

// valueFor returns the Derived for key. If there is none, it calls create with mu held.
func (d *derived) valueFor(key any, create func(budget int64, revision uint64) Derived) Derived {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.values {
		if x.key == key {
			return x.value
		}
	}
	value := create(d.budget.Limit(), d.announced)
	d.values = append(d.values, keyedDerived{key, value})
	return value
}

// announce passes a commit's writes to every Derived.
func (d *derived) announce(revision uint64, writes layer.Writes) {
	d.mu.Lock()
	d.announced = revision
	values := d.values
	d.mu.Unlock()
	for _, x := range values {
		x.value.Committing(revision, writesOf(writes))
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
