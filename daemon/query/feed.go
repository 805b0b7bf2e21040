package query

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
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
	// Again lists only the items that User has chosen. It cannot be combined with Like or Unseen.
	Again bool `json:"Again,omitempty"`
	// Unseen leaves out the items that User has interacted with.
	Unseen  bool          `json:"Unseen"`
	Filter  filter.Filter `json:"Filter"`
	Explain bool          `json:"Explain"` // set Ranked.Explanation, if the order is not that of the signals
	// Boosts multiply the scores.
	Boosts []Boost `json:"Boosts,omitempty"`
	// NoWords keeps the words of items out of cold-start recommendations, because the scope hides attributes that are searched.
	NoWords bool `json:"-"`
	// Complete makes a feed with a Filter or Like fail with an *IndexBehindError if items are not indexed yet.
	Complete bool `json:"Complete"`
	// HasWaited is as in a SearchRequest.
	HasWaited bool `json:"-"`
	// Exact makes the panel of users reflect every write that the view does. Otherwise it may be seconds behind.
	Exact bool `json:"Exact,omitempty"`
	// MinIndex makes the panel of a replicated collection reflect the log up to this index.
	MinIndex uint64 `json:"-"`
	// Shards is the number of shards of the collection; 0: it is replicated.
	Shards int `json:"Shards,omitempty"`
	// Common makes a shard rank with the similar users of all shards. With Like, it returns only the items of these users.
	Common *Common `json:"Common,omitempty"`
	// Resembling is the result of FindResembling in all shards, once Ranking.Voted has shown that the feed needs it.
	Resembling []Resemblance `json:"Resembling,omitempty"`
	// DefersFactors is as in a Round. It applies to Like in a shard.
	DefersFactors bool `json:"DefersFactors,omitempty"`

	Without  []string `json:"Without,omitempty"`  // ids of items to leave out
	Shown    Shown    `json:"Shown,omitzero"`     // as in a SearchRequest
	Scope    Scope    `json:"-"`                  // likewise
	Distinct Distinct `json:"Distinct,omitempty"` // likewise
	// Skip is the number of first items that the caller discards. They count towards Limit, and may lack their documents.
	Skip int `json:"-"`
	// Positions decides which results are reserved for unseen items, in a personalized feed without Unseen.
	Positions Positions `json:"-"`
	// Consumed makes a shard leave out the items that earlier pages of a mixed feed have taken from it.
	Consumed Consumed `json:"-"`
}

// Order is what the order of a feed depends on.
type Order string

// The orders.
const (
	ByScore    Order = "score"    // signals
	ByUser     Order = "personal" // what similar users have interacted with, and signals
	ByLikeness Order = "like"     // what users have interacted with besides the given items
	ByRepeats  Order = "again"    // how often and how recently the user has chosen the items
)

// Ranking is the result of FeedOf.
type Ranking struct {
	Items []Ranked `json:"Items"`
	Order Order    `json:"Order"`
	// Exhausted reports that there are fewer than Limit items because the scan for diverse items reached its
	// bound, although there may be more.
	Exhausted bool `json:"Exhausted"`
	// Truncated is as in a SearchResult.
	Truncated Truncated `json:"Truncated,omitempty"`
	// Passed reports that Diversity has left out an item.
	Passed bool `json:"-"`
	// Unindexed is about how many items a Filter or Like may miss because they are not indexed yet.
	Unindexed uint64 `json:"Unindexed"`
	// Whole reports that there are such items, and that the feed lacks none of them, because the columns have decided its Filter.
	Whole bool `json:"-"`
	// Building reports that the order lacks what other users have done, because their panel is being built.
	Building bool `json:"Building,omitempty"`
	// Voted is how many eligible items of a shard the neighbours have voted for, up to EnoughVoted; nil: they were not counted.
	Voted *int `json:"Voted,omitempty"`
}

// FeedOf returns the first items that a view has of c, at most Limit, without those that the user hides and those that
// Diversity excludes. Unless the request asks for another order, they are ordered by descending mass, then by ascending
// id; items without signals come last. Errors: *NoItemError, *IndexBehindError, or those of the store.
func FeedOf(view *state.View, c entity.Collection, r FeedRequest) (out Ranking, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)

	var words *corpus.Index // Shards compare the words of items in a search of their own.
	if len(r.Like) > 0 && r.Common == nil {
		words, err = openIndex(items, r.Scope, nil)
		if err != nil {
			return Ranking{}, err
		}
	}
	if needsIndex := len(r.Filter) > 0 || len(r.Like) > 0; needsIndex {
		out.Unindexed, err = completeness{r.Complete, r.HasWaited}.check(items, words)
		if err != nil {
			return Ranking{}, err
		}
		out.Whole = out.Unindexed > 0 && len(r.Like) == 0 && items.Columns.Numbered()
	}

	selected, err := selection.Lazily(items, selection.Conditions{Filter: r.Filter, Without: r.Without, User: r.User, Pending: r.Pending.Hides})
	if err != nil {
		return Ranking{}, fmt.Errorf("filter collection %q: %w", c.Name, err)
	}

	boosts, err := selection.BoostsOf(items, r.Boosts)
	if err != nil {
		return Ranking{}, fmt.Errorf("find the boosted items of collection %q: %w", c.Name, err)
	}

	grouping := groupingOf(items, r.Distinct, &r.Shown)
	order, err := orderFeed(items, words, selected, rank.Steer(boosts, nil), &r)
	defer order.affinity.Release()
	if err != nil {
		return Ranking{}, fmt.Errorf("find similar users in collection %q: %w", c.Name, err)
	}

	var explain func(*rank.Entry) *Explanation
	switch {
	case !r.Explain || order.name == ByScore:
	case order.name == ByRepeats:
		explain = rank.ExplainAgain
	default:
		explain = order.affinity.Explain
	}
	ranked := func() text.Set { return selected.Decided().Set() }
	first := r.Consumed.after(grouping.over(order.first, ranked))
	if order.firstUnseen != nil {
		first = mixed(first, grouping.over(order.firstUnseen, ranked), grouping, r.Positions)
	}
	page, err := fillPage(r.Limit, r.Diversity, first, func(ranking rank.Ranking, scan int) (present.Page[Ranked], error) {
		return present.Feed(items, ranking, present.Request{Limit: r.Limit, Skip: r.Skip, Diversity: r.Diversity, Scan: scan}, explain)
	})
	if err != nil {
		return Ranking{}, fmt.Errorf("rank collection %q: %w", c.Name, err)
	}

	out.Items, out.Passed, out.Exhausted = page.Items, page.Passed, page.Exhausted
	out.Order, out.Building, out.Voted = order.name, order.building, order.voted
	if grouping.isCut() && len(out.Items) < r.Limit {
		out.Truncated.Add(api.TruncatedDistinct)
	}
	return out, nil
}

// usualScan is how many items a diverse page usually needs, as a multiple of its limit.
const usualScan = 4

// fillPage ranks and presents a page of an order whose cost grows with the number of its first items. A diverse page takes the usual
// number first, and all that it may examine only if those are not enough.
func fillPage[T any](
	limit int, d Diversity, first func(limit int) (rank.Ranking, error), show func(ranking rank.Ranking, scan int) (present.Page[T], error),
) (page present.Page[T], _ error) {
	scans, beyond := []int{limit}, 0
	if d != (Diversity{}) && limit > 0 {
		scans, beyond = []int{usualScan * limit, d.Scan(limit)}, 1 // One item beyond the scan shows that there are more.
	}

	for _, scan := range scans {
		ranking, err := first(scan + beyond)
		if err != nil {
			return page, err
		}
		page, err = show(ranking, scan)
		if err != nil || !page.Exhausted {
			return page, err
		}
	}
	return page, nil
}

// feedOrder is the order of a feed.
type feedOrder struct {
	name     Order
	first    func(limit int) (rank.Ranking, error)
	affinity *rank.Affinity // nil: the panel was not asked
	building bool           // see Ranking.Building
	voted    *int           // see Ranking.Voted
	// firstUnseen is like first, without the items that the user has seen. It is nil unless Mix applies.
	firstUnseen func(limit int) (rank.Ranking, error)
}

// orderFeed returns the order that a request asks for. Its affinity must be released, also after an error. words is the index
// for a request with Like, unless the corpus is a shard.
func orderFeed(
	items *corpus.Corpus, words *corpus.Index, selected *selection.Selection, steering *rank.Steering, r *FeedRequest,
) (order feedOrder, err error) {
	if r.Again {
		return orderAgain(items, selected, steering, r)
	}

	requester := &panel.Requester{}
	if len(r.Like) > 0 || r.User != "" && (r.Personal || r.Unseen) {
		requester, err = panel.Read(items.View, items.Schema.ID, r.User)
		if err != nil {
			return order, err
		}
		if r.Unseen {
			selected = selected.ExceptSeen(requester.Items)
		}
	}
	if len(r.Like) > 0 {
		return orderLike(items, words, selected.Decided(), steering, requester, r)
	}

	// In a shard, the other shards may know the interests of the user.
	hasTaste := r.Personal && len(requester.Interests)+len(requester.Dislikes) > 0
	inPersonalShard := r.Common != nil && r.User != "" && (r.Personal || r.Unseen)
	if hasTaste || inPersonalShard {
		order, err = orderForUser(items, selected, steering, requester, r)
	}
	if err == nil && order.first == nil {
		order.name = ByScore
		order.first = func(limit int) (rank.Ranking, error) {
			return steering.BySignals(items, selected.ExceptShown(r.Shown), r.Pending, limit, r.Now)
		}
	}
	return order, err
}

// orderAgain returns the order of the user's own choices.
func orderAgain(items *corpus.Corpus, selected *selection.Selection, steering *rank.Steering, r *FeedRequest) (feedOrder, error) {
	requester, err := panel.Read(items.View, items.Schema.ID, r.User)
	if err != nil {
		return feedOrder{}, err
	}
	choices, err := requester.Choices()
	if err != nil {
		return feedOrder{}, err
	}
	if items.Schema.NoInteractions { // A shard may not have deleted them yet.
		choices = nil
	}

	first := func(limit int) (rank.Ranking, error) {
		return steering.Again(items.Columns, selected.ExceptShown(r.Shown), choices, r.Now, limit)
	}
	return feedOrder{name: ByRepeats, first: first}, nil
}

// favourRepeats makes a feed that includes the user's own items lift those that they chose on several days.
func favourRepeats(affinity *rank.Affinity, requester *panel.Requester, r *FeedRequest) error {
	if r.Unseen {
		return nil
	}

	choices, err := requester.Choices()
	affinity.Repeat(choices)
	return err
}

// orderForUser returns the order of a personal feed. It has no first if the signals must decide, because the panel is being built.
func orderForUser(
	items *corpus.Corpus, selected *selection.Selection, steering *rank.Steering, requester *panel.Requester, r *FeedRequest,
) (feedOrder, error) {
	order, err := askPanel(items, rank.AskFor(requester, r.Shards), r)
	if err != nil || order.building && r.Common == nil {
		return order, err
	}

	if err := favourRepeats(order.affinity, requester, r); err != nil {
		return order, err
	}

	if !order.building {
		unseen, err := votable(items, selected, requester, r)
		if err != nil {
			return order, err
		}
		order.voted, err = resemble(items, unseen, order.affinity, r)
		if err != nil {
			return order, err
		}
	}

	var most entity.Mass
	if r.Common != nil {
		most = r.Common.Most
	} else {
		most, err = highestMass(items, r.Scope)
	}
	order.name = ByUser
	order.first = func(limit int) (rank.Ranking, error) {
		return steering.ForUser(items.Columns, selected.ExceptShown(r.Shown), order.affinity, most, limit)
	}

	if r.Unseen {
		return order, err
	}

	// Positions are those of the whole collection, so a shard leaves them to the member that merges the results.
	if isShard := r.Common != nil; isShard {
		order.first = markingSeen(items, requester.Items, order.first)
	} else {
		unseen := selected.ExceptSeen(requester.Items).ExceptShown(r.Shown)
		order.firstUnseen = func(limit int) (rank.Ranking, error) {
			return steering.ForUser(items.Columns, unseen, order.affinity, most, limit)
		}
	}
	return order, err
}

// askPanel returns an order with the affinity for a question.
func askPanel(items *corpus.Corpus, q rank.Question, r *FeedRequest) (order feedOrder, err error) {
	var common *rank.Neighbours
	if r.Common != nil {
		common = &rank.Neighbours{Liked: &r.Common.Liked, Disliked: &r.Common.Disliked}
	} else if r.Explain {
		q.Name(items)
	}

	var ready bool
	order.affinity, ready, err = rank.Ask(items, q, r.panelOptions(), common)
	order.building = !ready
	return order, err
}

func (r *FeedRequest) panelOptions() panel.Options {
	return panel.Options{Shards: r.Shards, Exact: r.Exact, MinIndex: r.MinIndex}
}

// highestMass returns the mass of the most popular item in a scope.
func highestMass(items *corpus.Corpus, scope Scope) (entity.Mass, error) {
	inScope, err := selection.Lazily(items, selection.Conditions{Filter: scope.Filter})
	if err != nil {
		return entity.Mass{}, err
	}
	return rank.HighestMass(items, inScope)
}
