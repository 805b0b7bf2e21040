package state

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Get returns a copy of the newest value under key, and whether the key exists.
func (s *Store) Get(key []byte) ([]byte, bool, error) {
	if err := s.enter(); err != nil {
		return nil, false, err
	}
	defer s.leave()
	value, closer, err := get(s.db, key)
	if closer == nil {
		return nil, false, err
	}
	value = bytes.Clone(value)
	return value, true, closer.Close()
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
// must be closed: the store's Close waits for it, and the versions of keys that it shows stay on disk until then.
//
// An open iterator costs more than an open view: every file that compactions replace meanwhile stays on disk.
type View struct {
	s        *Store
	snapshot *pebble.Snapshot // nil: err is set
	position Position
	repeats  uint64 // see derived
	value    []byte // that Get returned last
	err      error  // why the view failed; every method returns it

	until context.Context // see Until; nil: none
}

// NewView returns a view of the present store. If that fails, the view's methods return the error.
func (s *Store) NewView() *View {
	v := &View{s: s}
	if v.err = s.enter(); v.err != nil {
		return v
	}
	s.derived.repeating.RLock()
	v.snapshot, v.repeats = s.db.NewSnapshot(), s.derived.repeats
	s.derived.repeating.RUnlock()
	value, ok, err := v.Get(positionKey)
	switch {
	case err != nil:
		v.err = err
	case ok:
		v.position, v.err = DecodePosition(value)
	}
	return v
}

// Position returns exactly the position that the view reflects. Zero if the view failed.
func (v *View) Position() Position { return v.position }

// Get returns the value under key, valid until the next call of Get or Close. ok is false if the key
// does not exist.
func (v *View) Get(key []byte) (value []byte, ok bool, err error) {
	if err := v.Err(); err != nil {
		return nil, false, err
	}
	stored, closer, err := get(v.snapshot, key)
	if closer == nil {
		return nil, false, err
	}
	v.value = append(v.value[:0], stored...) // an open closer is an open iterator
	return v.value, true, closer.Close()
}

// Iter returns an unpositioned iterator over the keys in [lower, upper). nil means no bound. The
// iterator must be closed before the view.
func (v *View) Iter(lower, upper []byte) *Iter {
	if v.err != nil {
		return &Iter{err: v.err}
	}
	it, err := v.snapshot.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	return &Iter{it: it, err: err, until: v.until}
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
	levels, err := v.s.db.SSTables()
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
	if v.snapshot == nil {
		return nil
	}
	err := v.snapshot.Close()
	v.snapshot, v.err = nil, ErrClosed
	v.s.leave()
	return err
}

// Iter iterates over keys in order. The methods that move it report whether it is now at a key; if not,
// Error distinguishes the end from a failure. It is owned by one goroutine.
type Iter struct {
	it  *pebble.Iterator // nil: err is set
	err error

	until context.Context // of the view
}

// First moves to the first key.
func (i *Iter) First() bool { return i.movable() && i.it.First() }

// Last moves to the last key.
func (i *Iter) Last() bool { return i.movable() && i.it.Last() }

// Next moves to the key after this one.
func (i *Iter) Next() bool { return i.movable() && i.it.Next() }

// Prev moves to the key before this one.
func (i *Iter) Prev() bool { return i.movable() && i.it.Prev() }

// SeekGE moves to the first key at or after key.
func (i *Iter) SeekGE(key []byte) bool { return i.movable() && i.it.SeekGE(key) }

// Get returns the value under key, valid until the iterator moves; ok is false if the key does not exist. For keys that are
// near each other, and above all ascending ones, it is several times as fast as View.Get. Next and Prev must not follow it.
func (i *Iter) Get(key []byte) (value []byte, ok bool, err error) {
	if ok = i.movable() && i.it.SeekPrefixGE(key); ok { // the prefix of a key is the whole key
		value = i.Value()
	}
	if err := i.Error(); err != nil {
		return nil, false, fmt.Errorf("get key %x: %w", key, err)
	}
	return value, ok, nil
}

// SeekLT moves to the last key before key.
func (i *Iter) SeekLT(key []byte) bool { return i.movable() && i.it.SeekLT(key) }

// Key returns the current key, valid until the iterator moves.
func (i *Iter) Key() []byte { return i.it.Key() }

// Value returns the current value, valid until the iterator moves. nil means that it cannot be read;
// Error then returns the reason.
func (i *Iter) Value() []byte {
	value, err := i.it.ValueAndErr()
	if err != nil {
		i.err = errors.Join(i.err, err)
		return nil
	}
	return value
}

// Error returns the first error so far.
func (i *Iter) Error() error {
	if i.it == nil {
		return i.err
	}
	return errors.Join(i.err, i.it.Error())
}

// Close releases the iterator and returns Error. A second Close returns the same.
func (i *Iter) Close() error {
	if i.it != nil {
		i.err = errors.Join(i.err, i.it.Close())
		i.it = nil
	}
	return i.err
}
