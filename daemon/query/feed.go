package query

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

// FeedRequest asks for the items of a collection with the highest scores.
type FeedRequest struct {
	Collection string    `json:"Collection"`
	Limit      int       `json:"Limit"` // maximum number of items; 0 or less: none
	Now        int64     `json:"Now"`   // Unix ms
	User       string    `json:"User"`  // items that this user hides are left out; empty: no user
	Diversity  Diversity `json:"Diversity"`
	Pending    Pending   `json:"Pending"` // of the collection, and of User

	// Personal orders the items for User, if they have shown interest in an item or disliked one.
	Personal bool `json:"Personal"`
	// Like orders items by how well they go with these, which must exist. It has Precedence over Personal.
	Like []string `json:"Like"`
	// Unseen leaves out the items that User has interacted with.
	Unseen  bool          `json:"Unseen"`
	Filter  filter.Filter `json:"Filter"`
	Explain bool          `json:"Explain"` // set Ranked.Explanation, if the order is not that of the signals
	// Complete makes a feed with a Filter or Like fail with an *IndexBehindError if items are not indexed yet.
	Complete bool `json:"Complete"`
	// Exact makes the panel of users reflect every write that the view does. Otherwise it may be seconds behind.
	Exact bool `json:"Exact,omitempty"`
	// MinIndex makes the panel of a replicated collection reflect the log up to this index.
	MinIndex uint64 `json:"-"`
	// Shards is the number of shards of the collection; 0: it is replicated, or the member that asks has no panels.
	Shards int `json:"Shards,omitempty"`
	// Common makes a shard rank with the similar users of all shards. With Like, it returns only the items of these users.
	Common *Common `json:"Common,omitempty"`

	Without []string `json:"Without,omitempty"` // ids of items to leave out
	Shown   Shown    `json:"Shown,omitzero"`    // as in a SearchRequest
	Scope   Scope    `json:"-"`                 // likewise
	// Skip is the number of first items that the caller discards. They count towards Limit, and may lack their documents.
	Skip int `json:"-"`
}

// Order is what the order of a feed depends on.
type Order string

// The orders.
const (
	ByScore    Order = "score"    // signals
	ByUser     Order = "personal" // what similar users have interacted with, and signals
	ByLikeness Order = "like"     // what users have interacted with besides the given items
)

// Ranked is one item of a feed.
type Ranked struct {
	ID      string  `json:"ID"`
	Score   float64 `json:"Score"`
	Version uint64  `json:"Version"` // index of the entry that wrote the item
	Created uint64  `json:"Created"` // index of the entry that created it
	Attrs   []byte  `json:"Attrs"`   // a JSON object
	// Mass determines the order: merge feeds by it, not by Score.
	Mass entity.Mass `json:"Mass"`
	// Explanation says how the score of a personal feed came about; nil if the request does not ask for it.
	Explanation *Explanation `json:"Explanation"`

	rating uint64 // Score times recommend.One; 0 in a feed by score
	number uint32 // 0: unknown, or the item has none
}

// Ranking is the result of FeedOf.
type Ranking struct {
	Items []Ranked `json:"Items"`
	Order Order    `json:"Order"`
	// Exhausted reports that there are fewer than Limit items because the scan for diverse items reached its
	// bound, although there may be more.
	Exhausted bool `json:"Exhausted"`
	// Passed reports that Diversity has left out an item.
	Passed bool `json:"-"`
	// Unindexed is about how many items a Filter or Like may miss because they are not indexed yet.
	Unindexed uint64 `json:"Unindexed"`
	// Building reports that the order lacks what other users have done, because their panel is being built.
	Building bool `json:"Building,omitempty"`
	// Best is what the shards of versions without panels return.
	Best uint64 `json:"Best,omitempty"`
}

// FeedOf returns the first items that a view has of c, at most Limit, without those that the user hides and those that
// Diversity excludes. Unless the request asks for another order, they are ordered by descending mass, then by ascending
// id; items without signals come last. Errors: *NoItemError, *IndexBehindError, or those of the store.
func FeedOf(view *state.View, c entity.Collection, r FeedRequest) (out Ranking, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)
	return feedOf(view, &c, table, r)
}

// feedOf is FeedOf for a caller that closes the columns.
func feedOf(view *state.View, c *entity.Collection, table *columns.Columns, r FeedRequest) (out Ranking, err error) {
	f := feed{view: view, c: c.ID, schema: c, table: table, pending: r.Pending, skip: r.Skip, without: slices.Sorted(slices.Values(r.Without))}
	if r.User != "" {
		if err := f.hideFrom(r.User); err != nil {
			return Ranking{}, err
		}
	}
	unindexed := uint64(0)
	if len(r.Filter) > 0 || len(r.Like) > 0 {
		s := search{view: view, c: c, table: table, r: SearchRequest{Filter: r.Filter}}
		err := s.readIndex()
		if unindexed = s.index.Unindexed(); err == nil && unindexed > 0 && r.Complete {
			return Ranking{}, &IndexBehindError{unindexed}
		}
		if err == nil {
			err = s.filterFeed(&f, len(r.Like) == 0)
		}
		if err != nil {
			return Ranking{}, fmt.Errorf("filter collection %q: %w", c.Name, err)
		}
	}
	defer f.release()
	if err := f.recommend(r); err != nil {
		return Ranking{}, fmt.Errorf("find similar users in collection %q: %w", c.Name, err)
	}
	f.shown = r.Shown // Only now, because the lists that are fused must be the same for all pages.
	out, err = f.rank(r.Limit, r.Diversity)
	if err != nil {
		return Ranking{}, fmt.Errorf("rank collection %q: %w", c.Name, err)
	}
	out.Unindexed, out.Building = unindexed, f.building
	if out.Order = f.order(); out.Order != ByScore {
		f.explain(out.Items, r.Explain)
		return out, nil
	}
	for i := range out.Items {
		out.Items[i].Score = c.Score(out.Items[i].Mass, r.Now)
	}
	return out, nil
}

// feed is the state of one call of FeedOf.
type feed struct {
	view    *state.View
	c       entity.CollectionID
	schema  *entity.Collection
	table   *columns.Columns
	pending Pending
	// hides is the key prefix of the user's hard negatives; empty: nothing is hidden.
	hides []byte
	// selects reports whether the item with a number may be in the feed; nil: all may.
	selects func(number uint32) bool
	members *members      // the items that selects selects; nil: they are not listed
	filter  filter.Filter // decides about the items that have no number yet
	// list finds the members, and makes selects cheaper; nil: there is nothing to find.
	list func()

	personal *personal       // nil: the order is that of the signals
	building bool            // see Ranking.Building
	seen     map[uint32]bool // numbers of items to leave out

	without []string // ids of items to leave out, sorted
	shown   Shown    // further ones
	skip    int      // see FeedRequest.Skip

	key []byte // scratch
}

// rank returns the first items, at most limit.
func (f *feed) rank(limit int, d Diversity) (out Ranking, err error) {
	if d == (Diversity{}) || limit <= 0 {
		out.Items, err = f.read(limit)
		return out, err
	}
	return f.diverse(limit, d)
}

// hideFrom leaves out the items that the user hides. Most users hide none; for them the only cost is one
// lookup.
func (f *feed) hideFrom(user string) (err error) {
	prefix := entity.AppendHardNegPrefix(nil, f.c, user)
	it := f.view.Iter(entity.HardNegBounds(prefix))
	defer closing.Into(&err, it)
	if it.First() {
		f.hides = prefix
	}
	return nil
}

// hidden reports whether the user hides an item.
func (f *feed) hidden(id string) (bool, error) {
	pending, isPending := f.pending.Hides[id]
	if len(f.hides) == 0 {
		return pending.Hidden, nil
	}
	f.key = append(append(f.key[:0], f.hides...), id...)
	record, ok, err := f.view.Get(f.key)
	if err != nil || !ok {
		return pending.Hidden, err
	}
	h, err := entity.DecodeHardNeg(record)
	if isPending {
		h = h.Merge(pending)
	}
	return h.Hidden, err
}

// hiddenItems returns the ids of the items that the user hides.
func (f *feed) hiddenItems() (ids []string, err error) {
	for _, id := range slices.Sorted(maps.Keys(f.pending.Hides)) {
		if hidden, err := f.hidden(id); err != nil {
			return nil, err
		} else if hidden {
			ids = append(ids, id)
		}
	}
	if len(f.hides) == 0 {
		return ids, nil
	}
	it := f.view.Iter(entity.HardNegBounds(f.hides))
	defer closing.Into(&err, it)
	for ok := it.First(); ok; ok = it.Next() {
		id := string(it.Key()[len(f.hides):])
		if _, pending := f.pending.Hides[id]; pending {
			continue
		}
		h, err := entity.DecodeHardNeg(it.Value())
		if err != nil {
			return nil, err
		}
		if h.Hidden {
			ids = append(ids, id)
		}
	}
	return ids, it.Error()
}

// read returns the first limit items, with their documents.
func (f *feed) read(limit int) ([]Ranked, error) {
	top, err := f.best(limit)
	if err != nil {
		return nil, err
	}
	for i := min(f.skip, len(top)); i < len(top); i++ {
		if err := f.result(&top[i]); err != nil {
			return nil, err
		}
	}
	return top, nil
}

// excluded reports whether an item must not be in the feed.
func (f *feed) excluded(r Ranked) (bool, error) {
	if _, found := slices.BinarySearch(f.without, r.ID); found || f.shown.Has(r.ID) {
		return true, nil
	}
	if f.seen[r.number] || f.selects != nil && !f.selects(r.number) {
		return true, nil
	}
	if r.number == 0 && len(f.filter) > 0 {
		if err := f.document(&r); err != nil || !f.filter.Matches(r.ID, r.Attrs) {
			return true, err
		}
	}
	hidden, err := f.hidden(r.ID)
	if err != nil {
		return false, fmt.Errorf("read who hides item %q: %w", r.ID, err)
	}
	return hidden, nil
}

func (f *feed) document(r *Ranked) error {
	doc, ok, err := document(f.view, f.c, r.ID)
	if err == nil && !ok {
		err = fmt.Errorf("rank of an item %q that is not there", r.ID)
	}
	r.Version, r.Created, r.Attrs = doc.Version, doc.Created, doc.Attrs
	return err
}

// result is document for an item that the response will have.
func (f *feed) result(r *Ranked) error {
	if err := f.document(r); err != nil {
		return err
	}
	return hold(f.view, r.Attrs)
}

// bestPending is bestByScore for the items with pending signals, whose masses differ from those in the state. It
// returns a heap, if there are limit items.
func (f *feed) bestPending(limit int) (top []Ranked, err error) {
	var row entity.Row
	for _, id := range f.pending.items() {
		f.key = entity.AppendRowKey(f.key[:0], f.c, id)
		ok, err := findRow(f.view, f.key, &row)
		if err != nil {
			return nil, err
		}
		if !ok || !row.Exists || f.selects != nil && !f.selects(row.Number) {
			continue
		}
		f.pending.observe(f.schema, id, &row)
		top, err = f.admit(top, limit, Ranked{ID: id, Mass: row.Mass(), number: row.Number})
		if err != nil {
			return nil, err
		}
	}
	return top, nil
}

// push adds found to the heap. If the heap is full, found replaces the last item, which it must precede.
func push(top []Ranked, found Ranked, limit int) []Ranked {
	if top == nil {
		const page = 128 // a larger limit may never be reached
		top = make([]Ranked, 0, min(limit, page))
	}
	return keep(top, found, limit, Precedence)
}

// settled reports whether last precedes every item that was not examined yet, that is every item from the
// given rank and id on. Rank keys with the same rank are ordered by ascending id.
func settled(last Ranked, rank entity.Mass, id []byte) bool {
	order := last.Mass.Compare(rank)
	return order > 0 || order == 0 && last.ID < string(id)
}

// Precedence orders a feed whose order is that of the signals: by falling rating, then by falling mass, then by rising id.
func Precedence(x, y Ranked) int {
	if x.rating != y.rating {
		return cmp.Compare(y.rating, x.rating)
	}
	if x.Mass != y.Mass {
		return y.Mass.Compare(x.Mass)
	}
	return cmp.Compare(x.ID, y.ID)
}
