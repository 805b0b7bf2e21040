package state

import (
	"iter"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// defaultDerivedBytes is the memory for what readers derive from a store.
const defaultDerivedBytes = 128 << 20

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
	budget int64

	mu        sync.Mutex
	values    []keyedDerived // those that readers have asked for; elements never change
	announced uint64         // the revision of the commit that began last

	// A revision is the applied index plus the number of commits since Open that have left the index as it was. A view
	// reads the index from its snapshot, so only those rare commits have to exclude NewView.
	repeating sync.RWMutex
	repeats   uint64
}

type keyedDerived struct {
	key   any
	value Derived
}

// Revision identifies the content of the view among those of the same open store. It grows with every commit.
func (v *View) Revision() uint64 { return v.position.Applied.Index + v.repeats }

// Derived returns the Derived of the view's store. The first call makes it with create, which is given the budget
// (Options.DerivedBytes) and the revision after which it will learn of every commit. That may be later than the view's.
// Errors: that of the view.
func (v *View) Derived(create func(budget int64, revision uint64) Derived) (Derived, error) {
	return v.DerivedFor(nil, create)
}

// DerivedFor is Derived for a further cache of the store. As with the values of a context, key is comparable and of a type of
// the caller's package. Each cache is given the whole budget, and takes the share that is documented for it.
func (v *View) DerivedFor(key any, create func(budget int64, revision uint64) Derived) (Derived, error) {
	if v.err != nil {
		return nil, v.err
	}
	d := &v.s.derived
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.values {
		if x.key == key {
			return x.value, nil
		}
	}
	value := create(d.budget, d.announced)
	d.values = append(d.values, keyedDerived{key, value})
	return value, nil
}

// applyLocked announces a batch that takes the store to an applied index, and makes it visible. REQUIRES: write held.
func (s *Store) applyLocked(b *pebble.Batch, index uint64) error {
	d := &s.derived
	if index == s.Position().Applied.Index {
		d.repeating.Lock()
		defer d.repeating.Unlock()
		d.repeats++
	}
	revision := index + d.repeats
	d.mu.Lock()
	d.announced = revision
	values := d.values
	d.mu.Unlock()
	for _, x := range values {
		x.value.Committing(revision, writesOf(b))
	}
	return s.db.Apply(b, pebble.NoSync)
}

// release frees the memory of the Derived, because others may keep a pointer to a closed store.
func (d *derived) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.values = nil
}

func writesOf(b *pebble.Batch) iter.Seq[Write] {
	return func(yield func(Write) bool) {
		for r := b.Reader(); ; {
			kind, key, value, ok, _ := r.Next() // Apply refuses a batch that cannot be read
			if !ok {
				return
			}
			w := Write{Op: OpSet, Key: key, Value: value}
			switch kind {
			case pebble.InternalKeyKindMerge:
				w.Op = OpAppend
			case pebble.InternalKeyKindDelete:
				w.Op = OpDelete
			case pebble.InternalKeyKindRangeDelete:
				w.Op = OpDeleteRange
			}
			if key[0] != table && !yield(w) {
				return
			}
		}
	}
}
