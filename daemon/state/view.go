package state

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// Get returns a copy of the newest value under key, and whether the key exists.
func (s *Store) Get(key []byte) ([]byte, bool, error) {
	v := View{s: s}
	v.open(true)
	value, ok, err := v.Get(key)
	return value, ok, errors.Join(err, v.Close())
}

// get turns Pebble's error for a missing key into a nil closer and a nil error.
func get(r pebble.Reader, key []byte) ([]byte, io.Closer, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("get key %x: %w", key, err)
	}
	return value, closer, nil
}

// View is the store at one moment. It is owned by one goroutine, except for Iter, Scan and VerifyTables. It
// must be closed: the store's Close waits for it, and the versions of keys that it shows stay on disk and in memory until then.
//
// An open iterator costs more than an open view: every file that compactions replace meanwhile stays on disk. So does a
// view once an erasure has detached it, see RoomWanted.
type View struct {
	s       *Store
	head    *head         // nil: err is set
	element *list.Element // of heads.open
	moment
	value []byte // that Get returned last
	err   error  // why the view failed; every method returns it

	turn *budget.Turn // see Charge; nil: none
}

// NewView returns a view of the present store. If that fails, the view's methods return the error.
func (s *Store) NewView() *View {
	v := &View{s: s}
	v.open(true)
	return v
}

// Settle moves the view on to a state that Pebble has, which is its own or a later one, and flushes the store if that is necessary.
// The view then keeps no layers in memory, so call it first if the view stays open for long. The view must have no iterators.
// An error fails the view.
func (v *View) Settle() {
	if v.head == nil || len(v.head.layers) == 0 {
		return
	}
	settled := View{s: v.s, turn: v.turn, err: v.s.flush()}
	if settled.err == nil {
		settled.open(false)
	}
	if err := v.Close(); settled.err == nil {
		settled.err = err
	}
	*v = settled
}

// open makes v a view of the newest head, or of only its base.
func (v *View) open(layers bool) {
	v.err = v.s.enter()
	if v.err == nil {
		v.head, v.element = v.s.heads.acquire(layers)
		v.moment = v.head.moment
	}
}

// Position returns exactly the position that the view reflects. Zero if the view failed.
func (v *View) Position() Position { return v.position }

// Get returns the value under key, valid until the next call of Get or Close. ok is false if the key
// does not exist.
func (v *View) Get(key []byte) (value []byte, ok bool, err error) {
	if err := v.Err(); err != nil {
		return nil, false, err
	}
	recent, known := v.head.layers.Get(key)
	v.value, ok = v.value[:0], known == layer.Replaced || known == layer.Appended
	if needsDisk(known) {
		stored, closer, err := v.head.base.get(key)
		if closer != nil {
			v.value, ok = append(v.value, stored...), true // an open closer is an open iterator
			err = closer.Close()
		}
		if err != nil {
			return nil, false, err
		}
	}
	if !ok {
		return nil, false, nil
	}
	v.value = append(v.value, recent...)
	return v.value, true, nil
}

// Iter returns an unpositioned iterator over the keys in [lower, upper). nil means no bound. The
// iterator must be closed before the view. Moving it sorts the recent keys of the tables that it reaches, so give it bounds unless
// it only gets Iter.Get.
func (v *View) Iter(lower, upper []byte) *Iter {
	if v.err != nil {
		return &Iter{err: v.err}
	}
	disk, err := v.head.base.newIter(lower, upper)
	if err != nil {
		return &Iter{err: err}
	}
	m := &merged{disk: disk, layers: v.head.layers, lower: bytes.Clone(lower), upper: bytes.Clone(upper)}
	m.cursor = m.layers.Cursor(m.lower, m.upper, v.s.heads.oldest(v.head))
	return &Iter{it: m, turn: v.turn}
}

// scanBytes is how much Scan reads with one iterator.
const scanBytes = 16 << 20

// Scan calls do with every pair in [lower, upper), in order, until it returns an error. nil means no bound. key and
// value are valid until do returns. Unlike a loop over an iterator, Scan may take hours: it makes another iterator from
// time to time, so that files that compactions replace do not stay on disk.
func (v *View) Scan(lower, upper []byte, do func(key, value []byte) error) error {
	for more := true; more; {
		it, bytes := v.Iter(lower, upper), 0
		var err error
		for more = it.First(); more && err == nil; more = it.Next() {
			key, value := it.Key(), it.Value()
			if err = it.Error(); err != nil {
				err = fmt.Errorf("read the value of key %x: %w", key, err)
				break
			}
			err = do(key, value)
			if bytes += len(key) + len(value); bytes >= scanBytes {
				lower = append(slices.Clone(key), 0) // right after this one
				break
			}
		}
		if err = errors.Join(err, it.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Split returns at most n-1 keys, ascending, that divide the data on disk into parts of about equal
// size, for readers that share the work. Several goroutines may create and use iterators of one view.
func (v *View) Split(n int) ([][]byte, error) {
	if v.err != nil || n < 2 {
		return nil, v.err
	}
	levels, err := pebbleOf(v.s).SSTables()
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	var tables []pebble.SSTableInfo
	var total uint64
	for _, level := range levels {
		for _, t := range level {
			tables = append(tables, t)
			total += t.Size
		}
	}
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Largest.UserKey, b.Largest.UserKey)
	})
	var keys [][]byte
	var before uint64
	for _, t := range tables {
		before += t.Size
		if part := uint64(len(keys) + 1); part < uint64(n) && before >= total*part/uint64(n) {
			keys = append(keys, t.Largest.UserKey)
		}
	}
	return slices.CompactFunc(keys, bytes.Equal), nil
}

// Close releases the view. A second Close does nothing.
func (v *View) Close() error {
	if v.head == nil {
		return nil
	}
	err := v.s.heads.release(v.head.base, v.element)
	v.head, v.element, v.err = nil, nil, ErrClosed
	v.s.leave()
	return err
}
