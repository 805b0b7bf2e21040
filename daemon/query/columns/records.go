package columns

import (
	"bytes"
	"hash/maphash"
	"iter"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// recordBytes is the memory of a record besides its key and value.
	recordBytes = 144
	// recordShare is the part of the budget that records may take, as a divisor. One record may take as little of that again.
	recordShare = 4
	// stripes is the number of groups of keys for which the last write is remembered.
	stripes = 1024
)

// recordTables are the first bytes of the keys that Get keeps. Signals write none of them.
var recordTables = []byte{entity.AppendItemKey(nil, 0, "")[0], entity.CollectionKey("")[0], entity.IndexKey(0)[0]}

// Get is view.Get for the key of an item, a collection or an entity.Index, with the records that were read last in memory. The
// value stays valid, and the caller must not change it. Errors: those of the view.
func Get(view *state.View, key []byte) (value []byte, ok bool, err error) {
	if err := view.Err(); err != nil {
		return nil, false, err
	}
	c, err := cacheOf(view)
	if err != nil {
		return nil, false, err
	}
	if value, ok := c.records.get(key, view.Revision()); ok {
		return value, true, nil
	}
	value, ok, err = view.Get(bytes.Clone(key))
	if !ok { // the copy lets callers keep key on the stack
		return nil, false, err
	}
	value = slices.Clip(bytes.Clone(value))
	if err == nil && isKept(key) {
		c.records.add(key, value, view.Revision())
	}
	return value, true, err
}

func isKept(key []byte) bool { return len(key) > 0 && slices.Contains(recordTables, key[0]) }

// records holds the current values of the keys that were read last. A commit removes those that it writes.
type records struct {
	mu    sync.Mutex
	byKey map[string]*record
	ring  record // its older is the record that was used last, and its newer the one to drop next
	used  int64
	limit int64

	// written has, by the hash of a key, a revision after which the key was not written. So a reader can tell whether the value in
	// its view is still the current one.
	written [stripes]uint64
	seed    maphash.Seed
}

type record struct {
	key          string
	value        []byte
	since        uint64 // views from this revision on have the value
	older, newer *record
}

func (r *record) bytes() int64 { return int64(recordBytes + len(r.key) + len(r.value)) }

func (r *record) unlink() { r.older.newer, r.newer.older = r.newer, r.older }

func newRecords(limit int64, revision uint64) *records {
	s := &records{limit: limit, seed: maphash.MakeSeed()}
	s.reset(revision)
	return s
}

// reset forgets all records, as if a revision had written all keys.
func (s *records) reset(revision uint64) {
	s.byKey, s.used = map[string]*record{}, 0
	s.ring.older, s.ring.newer = &s.ring, &s.ring
	for i := range s.written {
		s.written[i] = revision
	}
}

func (s *records) stripe(key []byte) *uint64 { return &s.written[maphash.Bytes(s.seed, key)%stripes] }

func (s *records) link(r *record) {
	r.older, r.newer = s.ring.older, &s.ring
	r.older.newer, s.ring.older = r, r
}

func (s *records) remove(r *record) {
	r.unlink()
	delete(s.byKey, r.key)
	s.used -= r.bytes()
}

func (s *records) get(key []byte, revision uint64) (value []byte, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.byKey[string(key)]
	if r == nil || revision < r.since {
		return nil, false
	}
	r.unlink()
	s.link(r)
	return r.value, true
}

// add keeps the value that a view has, unless a later commit may have written its key.
func (s *records) add(key, value []byte, revision uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &record{key: string(key), value: value, since: *s.stripe(key)}
	if revision < r.since || r.bytes() > s.limit/recordShare || s.byKey[r.key] != nil {
		return
	}
	s.byKey[r.key] = r
	s.link(r)
	s.used += r.bytes()
	s.shrink()
}

func (s *records) shrink() {
	for s.used > s.limit {
		s.remove(s.ring.newer)
	}
}

// resize sets the most memory that the records may take.
func (s *records) resize(limit int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = limit
	s.shrink()
}

func (s *records) bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// note records a commit.
func (s *records) note(revision uint64, writes iter.Seq[state.Write]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for write := range writes {
		if write.Op == state.OpDeleteRange {
			if slices.ContainsFunc(recordTables, func(table byte) bool {
				return bytes.Compare(write.Key, []byte{table + 1}) < 0 && bytes.Compare([]byte{table}, write.Value) < 0
			}) {
				s.reset(revision)
			}
		} else if isKept(write.Key) {
			*s.stripe(write.Key) = revision
			if r := s.byKey[string(write.Key)]; r != nil {
				s.remove(r)
			}
		}
	}
}
