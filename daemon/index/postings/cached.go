package postings

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// The kinds of cache entries that this package creates.
const (
	kindRuns      = "runs"
	kindHead      = "head"
	kindBlocks    = "blocks"
	kindRemaining = "remaining blocks"
	kindUnion     = "union"
)

// Cached is a Reader backed by a cache that all readers of the store share. Callers must not modify its
// results. It is not safe for concurrent use.
type Cached struct {
	view       *state.View
	collection entity.CollectionID
	cache      *cache
	plain      *Reader // nil until the first cache miss

	whole   *Cached // nil unless this is a result of Confined
	items   text.Set
	heads   map[string]text.Head // confined heads so far
	scratch []text.Posting
}

// NewCached returns a Cached for the postings of collection c in view.
func NewCached(view *state.View, c entity.CollectionID) (*Cached, error) {
	shared, err := state.CacheOf(view, memory.Postings, newCache)
	if err != nil {
		return nil, err
	}
	return &Cached{view: view, collection: c, cache: shared}, nil
}

// Remember memoizes compute by kind and prefix. The result must be immutable, and must depend only on the
// terms that start with prefix and their postings. size is the memory that it refers to, in bytes.
func Remember[T any](r *Cached, kind string, prefix []byte, compute func() (value T, size int, err error)) (T, error) {
	if value, ok := r.Recall(kind, prefix).(T); ok {
		return value, r.view.Err() // Enforce the deadline even if the store is never read.
	}
	value, size, err := compute()
	if err == nil {
		r.Keep(kind, prefix, value, size)
	}
	return value, err
}

// Recall returns the value cached by Keep. It returns nil if there is none, or if a term that starts with
// prefix may differ between r's view and the view that cached it.
func (r *Cached) Recall(kind string, prefix []byte) any {
	if r.whole != nil {
		return nil
	}
	return r.cache.get(r.view.Revision(), r.collection, kind, prefix)
}

// Keep caches value, replacing any entry with the same kind and prefix. See Remember.
func (r *Cached) Keep(kind string, prefix []byte, value any, size int) {
	if r.whole == nil {
		r.cache.put(r.view.Revision(), r.collection, kind, prefix, value, size)
	}
}

// reader returns a Reader for the same view.
func (r *Cached) reader() (*Reader, error) {
	if r.plain != nil {
		return r.plain, nil
	}

	stored, err := r.storedRuns()
	if err != nil {
		return nil, fmt.Errorf("read the runs of collection %d: %w", r.collection, err)
	}
	runs, err := stored.open(stored.merging)
	if err != nil {
		return nil, err
	}
	r.plain = &Reader{view: r.view, collection: r.collection, runs: runs}
	return r.plain, nil
}

// Head is a cached version of Reader.Head.
func (r *Cached) Head(term []byte) (text.Head, error) {
	if r.whole != nil {
		return r.confine(term)
	}
	return Remember(r, kindHead, term, func() (text.Head, int, error) {
		h, err := r.readHead(term)
		return h, h.Size(), err
	})
}

// readHead returns the head of a term that is not cached.
func (r *Cached) readHead(term []byte) (text.Head, error) {
	plain, err := r.reader()
	if err != nil {
		return text.Head{}, err
	}

	// Most lookups are guesses, such as a word's plural or its halves, and the store would search every level
	// for them.
	if !r.cache.lacksRecord(r.collection, term, r.view.Revision()) {
		return plain.Head(term)
	}

	changes, err := plain.runs.Find(term)
	if err != nil {
		return text.Head{}, err
	}
	return text.Head{}.With(changes), r.view.Err()
}
