package columns

import (
	"bytes"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// recordBytes is the memory overhead of a record.
	recordBytes = 248
	// stripes is the number of groups of keys for which the last write is remembered.
	stripes = 1024
)

// recordTables lists the tables (first key bytes) that Get caches. Signals do not write to any of them.
var recordTables = []byte{
	byte(entity.DataItem), byte(entity.DataCollection), byte(entity.DataEmbedding),
	entity.IndexKey(0)[0], entity.AppendNumberKey(nil, 0, 0)[0], entity.ColumnStatusKey()[0], entity.FeaturesKey()[0],
	entity.LostIndexesKey()[0],
}

// Get is a caching view.Get for the keys in recordTables, such as those of items and collections. It also
// caches missing keys. The value remains valid indefinitely, and the caller must not modify it.
func Get(view *state.View, key []byte) (value []byte, ok bool, err error) {
	return GetThrough(view, view.Get, key)
}

// Record is Get for the many item or embedding records that one request reads. Its cache misses share an
// iterator, which keeps tables and their index blocks open, whereas each view.Get opens them again.
func (c *Columns) Record(key []byte) (value []byte, ok bool, err error) {
	return GetThrough(c.view, c.readRecord, key)
}

func (c *Columns) readRecord(key []byte) (value []byte, ok bool, err error) {
	if c.records == nil {
		c.records = c.view.Iter(nil, nil)
	}
	return c.records.Get(key)
}

// GetThrough is like Get, but calls read instead of view.Get on a cache miss.
func GetThrough(view *state.View, read func(key []byte) ([]byte, bool, error), key []byte) (value []byte, ok bool, err error) {
	if err := view.Err(); err != nil {
		return nil, false, err
	}
	c, err := state.CacheOf(view, memory.Records, newRecords)
	if err != nil {
		return nil, false, err
	}
	if value, known := c.get(key, view.Revision()); known {
		return value, value != nil, nil
	}

	stored, ok, err := read(bytes.Clone(key)) // The copy lets callers keep key on the stack.
	if err != nil {
		return nil, false, err
	}
	if ok {
		value = append([]byte{}, stored...)
	}
	if isKept(key) {
		c.add(key, value, view.Revision())
	}
	return slices.Clip(value), ok, nil
}

// Preload caches all records in [lower, upper) if they fit in the cache's free memory. Reading them in key order
// costs a fraction of reading each on demand. The caller estimates their number and the size of each.
func Preload(view *state.View, lower, upper []byte, count, valueBytes int) error {
	c, err := state.CacheOf(view, memory.Records, newRecords)
	if err != nil {
		return err
	}

	// Allocations are up to a sixth larger than their values.
	needed := int64(count) * int64(recordBytes+valueBytes+valueBytes/6)
	if needed > c.account.Free() {
		return nil
	}
	return view.Scan(lower, upper, func(key, value []byte) error {
		c.add(key, bytes.Clone(value), view.Revision())
		return nil
	})
}

// Derived returns the value that derive computes from the record at key, which must be in view. It caches the value for as long as
// Get caches the record, so a key can have only one kind of derived value, which must be immutable. derive also returns the
// value's size in bytes.
func Derived[T any](view *state.View, key []byte, derive func() (_ *T, bytes int, _ error)) (*T, error) {
	c, err := state.CacheOf(view, memory.Records, newRecords)
	if err != nil {
		return nil, err
	}
	if known := c.derived(key, view.Revision()); known != nil {
		return known.(*T), nil
	}

	value, size, err := derive()
	if err == nil {
		c.addDerived(key, view.Revision(), value, size)
	}
	return value, err
}

func isKept(key []byte) bool { return len(key) > 0 && slices.Contains(recordTables, key[0]) }

// records caches the current values of recently read keys. A commit invalidates the keys that it writes.
type records struct {
	account *memory.Account // guards the rest
	byKey   map[string]*record
	// byNumber indexes the item records that Columns.Item has read.
	byNumber map[itemNumber]*record
	// floor is the last revision that may have written any key. Older records are invalid, but stay until
	// they are evicted, because removing them all would delay the commit.
	floor uint64

	// written holds the revision of the last write to each stripe of keys. It lets a reader check whether the
	// value in its view is still current.
	written [stripes]uint64
	seed    maphash.Seed
}

type record struct {
	entry memory.Entry
	value []byte // nil if the key is absent
	since uint64 // first revision for which value is valid

	key    string
	number itemNumber // zero if not in byNumber

	derived any // see Derived; nil if there is none
}

func newRecords(account *memory.Account, revision uint64) *records {
	return &records{account: account, byKey: map[string]*record{}, byNumber: map[itemNumber]*record{}, floor: revision, seed: maphash.MakeSeed()}
}

func (s *records) stripe(key []byte) *uint64 { return &s.written[maphash.Bytes(s.seed, key)%stripes] }

func (s *records) get(key []byte, revision uint64) (value []byte, ok bool) {
	s.account.Lock()
	defer s.account.Unlock()
	r := s.byKey[string(key)]
	if !s.holds(r, revision) {
		return nil, false
	}
	r.entry.Touch()
	return slices.Clip(r.value), true
}

func (s *records) derived(key []byte, revision uint64) any {
	s.account.Lock()
	defer s.account.Unlock()
	if r := s.byKey[string(key)]; s.holds(r, revision) {
		return r.derived
	}
	return nil
}

// addDerived attaches a value that was computed at revision to the record of key, if that is the same record.
func (s *records) addDerived(key []byte, revision uint64, value any, bytes int) {
	s.account.Lock()
	defer s.account.Unlock()
	if r := s.byKey[string(key)]; s.holds(r, revision) && r.derived == nil {
		r.derived = value
		r.entry.Resize(r.entry.Bytes() + int64(bytes))
	}
}

// holds reports whether r, which may be nil, is valid at revision. REQUIRES: account held.
func (s *records) holds(r *record, revision uint64) bool {
	return r != nil && s.floor <= r.since && r.since <= revision
}

// add caches a value that was read at revision, unless a later commit may have written its key.
func (s *records) add(key, value []byte, revision uint64) {
	s.account.Lock()
	defer s.account.Unlock()
	since := max(s.floor, *s.stripe(key))
	if revision < since {
		return
	}
	s.drop(key)
	r := &record{value: value, since: since, key: string(key)}
	r.entry = s.account.NewEntry(func() {
		delete(s.byKey, r.key)
		if s.byNumber[r.number] == r {
			delete(s.byNumber, r.number)
		}
	})
	s.byKey[r.key] = r
	r.entry.Resize(int64(recordBytes + len(key) + cap(value))) // an allocation is up to a sixth larger than an embedding
}

// drop removes the record of a key, if there is one. REQUIRES: account held.
func (s *records) drop(key []byte) {
	if r := s.byKey[string(key)]; r != nil {
		r.entry.Drop()
	}
}

// Committing implements state.Derived.
func (s *records) Committing(revision uint64, writes iter.Seq[state.Write]) {
	s.account.Lock()
	defer s.account.Unlock()
	for write := range writes {
		if write.Op == state.OpDeleteRange {
			if slices.ContainsFunc(recordTables, func(table byte) bool { return write.DeletesWithin([]byte{table}, []byte{table + 1}) }) {
				s.floor = revision
			}
		} else if isKept(write.Key) {
			*s.stripe(write.Key) = revision
			s.drop(write.Key)
		}
	}
}
