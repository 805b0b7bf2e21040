package state

import (
	"bytes"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/state/layer"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// Derived is what readers have derived from a store and keep in memory. It lives as long as the store is open.
type Derived interface {
	// Committing is called with the writes of each commit, in order, before any view can show them. Commits wait for it, and
	// it must not call the store. It may iterate over writes several times, until it returns.
	Committing(revision uint64, writes iter.Seq[Write])
}

// Write is one call of a Batch. Its slices are valid until Derived.Committing returns.
type Write struct {
	Op    Op
	Key   []byte
	Value []byte // of OpDeleteRange: the upper bound
}

// DeletesWithin reports whether w is an OpDeleteRange that overlaps the keys in [lower, upper).
func (w Write) DeletesWithin(lower, upper []byte) bool {
	return w.Op == OpDeleteRange && bytes.Compare(w.Key, upper) < 0 && bytes.Compare(lower, w.Value) < 0
}

// Op is the kind of a Write.
type Op uint8

// The kinds, by the method of Batch.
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
	values    []keyedDerived    // those that readers have asked for; elements never change
	accounts  []*memory.Account // of the caches
	announced uint64            // the revision of the commit that began last
}

type keyedDerived struct {
	key   any
	value Derived
}

// Revision identifies the content of the view among those of the same open store. It grows with every commit.
func (v *View) Revision() uint64 { return v.revision }

// CacheOf returns one of the caches of the view's store. The first call makes it with create, which is given the account of the cache
// and the revision after which it will learn of every commit. That may be later than the view's. The store closes the account.
// Errors: that of the view.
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

// Derived returns the Derived of the view's store. The first call makes it with create, which is given the size of the budget
// in bytes and a revision as by CacheOf. Errors: that of the view.
//
// Deprecated: Use CacheOf. The memory of this value does not count in the budget.
func (v *View) Derived(create func(budget int64, revision uint64) Derived) (Derived, error) {
	return v.DerivedFor(nil, create)
}

// DerivedFor is Derived for a further cache of the store. As with the values of a context, key is comparable and of a type of
// the caller's package.
//
// Deprecated: Use CacheOf. The memory of this value does not count in the budget.
func (v *View) DerivedFor(key any, create func(budget int64, revision uint64) Derived) (Derived, error) {
	if v.err != nil {
		return nil, v.err
	}
	return v.s.derived.valueFor(key, create), nil
}

// valueFor returns the Derived with a key. If there is none, it calls create with mu held.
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

// announce passes the writes of a commit to all Derived.
func (d *derived) announce(revision uint64, writes layer.Writes) {
	d.mu.Lock()
	d.announced = revision
	values := d.values
	d.mu.Unlock()
	for _, x := range values {
		x.value.Committing(revision, writesOf(writes))
	}
}

// release frees the memory of the Derived, because others may keep a pointer to a closed store. REQUIRES: no view is open.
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
