package query

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// This file finds items similar to a user's latest interests, for feeds that collaborative filtering cannot
// fill. It takes the same three steps with or without shards: read the interests' words and vectors, count
// the words' document frequencies, and search for similar items.

// ResembleRequest asks one store for the user's interests or, if Probes is set, for similar items. Members
// exchange it and ResemblePart as JSON, so their field names must not change.
type ResembleRequest struct {
	User    string        `json:"User"`
	Filter  filter.Filter `json:"Filter,omitempty"`
	Without []string      `json:"Without,omitempty"`
	Boosts  []Boost       `json:"Boosts,omitempty"`
	NoWords bool          `json:"NoWords,omitempty"` // as in a FeedRequest

	Probes []rank.Probe `json:"Probes,omitempty"` // for each interest
	Stats  text.Stats   `json:"Stats,omitzero"`   // across all stores
}

// ResemblePart is the result of one store.
type ResemblePart struct {
	Interests []Interest     `json:"Interests,omitempty"`
	Similar   []rank.Similar `json:"Similar,omitempty"` // for each probe
}

// Interest is an item in which the user has shown interest.
type Interest struct {
	ID     string `json:"ID"`
	At     int64  `json:"At"`
	Traits Traits `json:"Traits"`
}

// compareInterests orders interests latest first. Signals from one request share a timestamp, and their order
// across shards is not recorded, so ties are broken by id.
func compareInterests(a, b Interest) int {
	return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.ID, b.ID))
}

// Stores represents all the stores that hold a collection's items.
type Stores interface {
	// Resemble returns the result of ResemblePartOf in each store.
	Resemble(ResembleRequest) ([]ResemblePart, error)
	// Count returns the result of CountsOf for all stores together.
	Count(terms []string) (Statistics, error)
}

// FindResembling returns the items in stores that are similar to r.User's latest interests.
func FindResembling(stores Stores, r ResembleRequest) ([]Resemblance, error) {
	parts, err := stores.Resemble(r)
	if err != nil {
		return nil, err
	}
	var interests []Interest
	for _, part := range parts {
		interests = append(interests, part.Interests...)
	}
	slices.SortFunc(interests, compareInterests)
	interests = interests[:min(len(interests), rank.ResembledInterests)]

	r.Probes, r.Stats, err = probesOf(stores, interests)
	isUseful := func(p rank.Probe) bool { return len(p.Words)+len(p.Vector) > 0 }
	if err != nil || !slices.ContainsFunc(r.Probes, isUseful) {
		return nil, err
	}

	r.Boosts = strongBoosts(r.Boosts)
	for i := range r.Probes {
		r.Probes[i].Words = rank.Decisive(r.Probes[i].Words)
	}

	parts, err = stores.Resemble(r)
	if err != nil {
		return nil, err
	}

	ids, similar := make([]string, len(interests)), make([]rank.Similar, len(interests))
	for i := range interests {
		ids[i] = interests[i].ID
	}
	for _, part := range parts {
		for i, own := range part.Similar[:min(len(part.Similar), len(similar))] {
			similar[i].ByText = append(similar[i].ByText, own.ByText...)
			similar[i].ByVector = append(similar[i].ByVector, own.ByVector...)
		}
	}
	return rank.Resembling(ids, similar), nil
}

// strongBoosts returns the boosts that may add candidates to the lists of similar items. Each combination of them
// can take another search per list, so the other boosts only reorder the candidates.
func strongBoosts(boosts []Boost) []Boost {
	const leastStrength, most = 2, 3

	strength := func(b Boost) float64 { return max(b.Factor, 1/b.Factor) }
	strong := slices.DeleteFunc(slices.Clone(boosts), func(b Boost) bool { return strength(b) < leastStrength })
	slices.SortStableFunc(strong, func(a, b Boost) int { return cmp.Compare(strength(b), strength(a)) })
	return strong[:min(len(strong), most)]
}

// probesOf returns the probe for each interest, and the statistics with which their words are scored.
func probesOf(stores Stores, interests []Interest) (probes []rank.Probe, _ text.Stats, _ error) {
	var terms []string
	for _, x := range interests {
		probe := rank.Probe{Words: rank.Frequent(x.Traits.Words, x.Traits.Titles), Vector: x.Traits.Vectors[x.ID]}
		for _, w := range probe.Words {
			terms = append(terms, w.Term)
		}
		probes = append(probes, probe)
	}
	if len(terms) == 0 {
		return probes, text.Stats{}, nil
	}

	common, err := stores.Count(terms)
	if err != nil || len(common.Counts) != len(terms) { // No shard has responded.
		return nil, text.Stats{}, err
	}
	counts := common.Counts
	for i := range probes {
		words := probes[i].Words
		for j := range words {
			words[j].Items = counts[j]
		}
		counts = counts[len(words):]
		probes[i].Words = rank.EachAlone(rank.Telling(words, 1, common.Stats))
	}
	return probes, common.Stats, nil
}

// ResemblePartOf runs r on one shard replica.
func ResemblePartOf(view *state.View, c entity.Collection, scope Scope, r ResembleRequest) (_ ResemblePart, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)

	var common *Statistics
	if len(r.Probes) > 0 {
		common = &Statistics{Stats: r.Stats}
	}
	index, err := openIndex(items, scope, common)
	if err != nil {
		return ResemblePart{}, err
	}
	return oneStore{index: index}.part(r)
}

// oneStore implements Stores for a replicated collection or a single shard.
type oneStore struct {
	index *corpus.Index
	hides map[string]entity.HardNeg // see Pending
}

// Resemble implements Stores.
func (s oneStore) Resemble(r ResembleRequest) ([]ResemblePart, error) {
	part, err := s.part(r)
	return []ResemblePart{part}, err
}

// Count implements Stores.
func (s oneStore) Count(terms []string) (Statistics, error) { return countsIn(s.index, terms) }

func (s oneStore) part(r ResembleRequest) (out ResemblePart, err error) {
	if len(r.Probes) == 0 {
		out.Interests, err = s.interests(r)
	} else {
		out.Similar, err = s.similar(r)
	}
	return out, err
}

// interests returns the user's latest interests within the scope. Recommending items similar to an
// out-of-scope item would leak its words.
func (s oneStore) interests(r ResembleRequest) (latest []Interest, _ error) {
	requester, err := panel.Read(s.index.View, s.index.Schema.ID, r.User)
	if err != nil {
		return nil, err
	}

	all := make([]Interest, len(requester.Interests))
	for i, x := range requester.Interests {
		all[i] = Interest{ID: s.index.Columns.ID(x.Number), At: x.At}
	}
	slices.SortFunc(all, compareInterests)

	inScope := s.index.Scope.Filter.Matcher()
	for _, x := range all {
		item, exists, err := s.index.Item(x.ID)
		if err != nil {
			return nil, err
		}
		if !exists || !inScope(x.ID, item.Attrs) {
			continue
		}

		x.Traits, err = traitsIn(s.index, []string{x.ID})
		if err != nil {
			return nil, err
		}
		if r.NoWords {
			x.Traits.Words, x.Traits.Titles = nil, nil
		}
		latest = append(latest, x)
		if len(latest) == rank.ResembledInterests {
			break
		}
	}
	return latest, nil
}

func (s oneStore) similar(r ResembleRequest) ([]rank.Similar, error) {
	selected, err := selection.Of(s.index.Corpus, selection.Conditions{Filter: r.Filter, Without: r.Without, User: r.User, Pending: s.hides, Unseen: true})
	if err != nil {
		return nil, err
	}
	boosts, err := selection.BoostsOf(s.index.Corpus, r.Boosts)
	if err != nil {
		return nil, err
	}

	// Shards rescore all candidates, so that their lists can be merged.
	rescored := 0
	if !s.index.Schema.Sharded {
		rescored = rank.RescoredItems / len(r.Probes)
	}

	similar := make([]rank.Similar, len(r.Probes))
	for i, probe := range r.Probes {
		similar[i], err = rank.Steer(boosts, nil).SimilarTo(s.index, selected, probe, rescored)
		if err != nil {
			return nil, err
		}
	}
	return similar, nil
}

// ResembleRequest returns the first request needed to compute r.Resembling.
func (r *FeedRequest) ResembleRequest() ResembleRequest {
	return ResembleRequest{User: r.User, Filter: r.Filter, Without: r.Without, Boosts: r.Boosts, NoWords: r.NoWords}
}

// votable returns the items whose votes decide whether r is a cold start. A narrow filter leaves few votes even
// for an established user, so it is ignored. The scope is not, because items outside it must have no effect.
func votable(items *corpus.Corpus, selected *selection.Selection, requester *panel.Requester, r *FeedRequest) (*selection.Selection, error) {
	if len(r.Filter) > 0 {
		inScope, err := selection.Lazily(items, selection.Conditions{Filter: r.Scope.Filter, Without: r.Without, User: r.User, Pending: r.Pending.Hides})
		if err != nil {
			return nil, err
		}
		return inScope.ExceptSeen(requester.Items), nil
	}

	if r.Unseen {
		return selected, nil
	}
	return selected.ExceptSeen(requester.Items), nil
}

// resemble adds content-based recommendations to affinity if the neighbours voted for too few of the unseen
// items. A shard cannot make that decision alone, so unless r.Resembling is set it returns its count for
// Ranking.Voted instead.
func resemble(items *corpus.Corpus, unseen *selection.Selection, affinity *rank.Affinity, r *FeedRequest) (voted *int, _ error) {
	if len(r.Resembling) > 0 {
		return nil, affinity.Resemble(items, r.Resembling)
	}
	count, err := affinity.Voted(items, unseen)
	switch {
	case err != nil:
		return nil, err
	case r.Common != nil:
		return &count, nil
	case count >= EnoughVoted:
		return nil, nil
	}

	index, err := openIndex(items, r.Scope, nil)
	if err != nil {
		return nil, err
	}
	resembling, err := FindResembling(oneStore{index, r.Pending.Hides}, r.ResembleRequest())
	if err != nil {
		return nil, err
	}
	return nil, affinity.Resemble(items, resembling)
}
