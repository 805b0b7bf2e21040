package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/filter"
)

// SearchRequest asks for the items of a collection that match a text and a filter. Its own fields are the question. The protocol between
// shards is in Round, and what depends on the releases of the members is in Switches. In JSON, all three are one object.
type SearchRequest struct {
	Collection string `json:"Collection"`

	// These fields say which items match.

	Text string `json:"Text"` // empty: all items match, and are ordered by signal score
	// Whole is what the user has typed, if that differs from Text. See SetInput.
	Whole string `json:"Whole,omitempty"`
	// Phrases are those that items must have or lack, see Parse. The words of the former are in Text too.
	Phrases []Phrase `json:"Phrases,omitempty"`
	NoTypos bool     `json:"NoTypos,omitempty"` // no word is corrected
	// AllWords admits only the items that contain every word, also to the list by Vector.
	AllWords bool          `json:"AllWords,omitempty"`
	Filter   filter.Filter `json:"Filter"`
	Without  []string      `json:"Without"`          // ids of items to leave out
	User     string        `json:"User"`             // items that this user hides are left out; empty: no user
	Unseen   bool          `json:"Unseen,omitempty"` // also leave out the items that User has interacted with
	Scope    Scope         `json:"-"`                // a shard gets it once for all queries

	// These fields put them in order.

	// Vector has 32-bit floats, like entity.Embedding; empty: none. Items are ordered by the similarity of their embeddings. If
	// there is a text too, the best items of both orders are merged.
	Vector []byte `json:"Vector"`
	// Depth is the length of the list by Vector, and of the list by text that is merged with it; 0: see ListDepth.
	Depth int `json:"Depth,omitempty"`
	// Sort replaces the order by scores. With a text, only the items that Matches counts are hits. Not with Vector or Diversity.
	Sort Sort `json:"Sort,omitempty"`
	// Boosts multiply the scores, if the order has any. In a shard, they and Personal need ident.CapAnalyses.
	Boosts []Boost `json:"Boosts,omitempty"`
	// Personal multiplies the scores by what the neighbours of User say about each item. Not with Sort.
	Personal bool `json:"Personal,omitempty"`

	// These fields choose the page, and what the result has besides.

	Limit int `json:"Limit"` // maximum number of hits; 0 or less: none
	// Skip is the number of first hits that the caller discards. They count towards Limit, and may be empty. Not with Diversity.
	Skip int `json:"-"`
	// Shown are the items of earlier pages. They are no hits, and count for everything else. It needs ident.CapLasting in a shard.
	Shown      Shown     `json:"Shown,omitzero"`
	Diversity  Diversity `json:"Diversity"`
	Facets     []string  `json:"Facets"` // attributes
	FacetLimit int       `json:"-"`      // values of each facet; 0: api.DefaultFacetLimit
	// Bounds are attributes whose lowest and highest numbers among the matches are returned.
	Bounds    []string `json:"Bounds,omitempty"`
	Highlight []string `json:"Highlight,omitempty"` // attributes in which the places of matches are returned
	AllPlaces bool     `json:"AllPlaces,omitempty"` // highlights are not cut at api.MaxHighlights
	Explain   bool     `json:"Explain"`

	// These fields say which state is read.

	Now      int64   `json:"Now"`      // Unix ms, for scores without a text
	Pending  Pending `json:"Pending"`  // of the collection, and of User
	Complete bool    `json:"Complete"` // fail with an *IndexBehindError if items are pending
	// HasWaited reports that the read has waited for its Backlog, so its result is complete without later writes.
	HasWaited bool `json:"-"`
	// ExactPanel and PanelIndex apply to Personal. They are Exact and MinIndex of a FeedRequest.
	ExactPanel bool   `json:"ExactPanel,omitempty"`
	PanelIndex uint64 `json:"-"`

	Round
	Switches
}

// SetInput sets the fields of r that follow from what a user has typed.
func (r *SearchRequest) SetInput(typed string) {
	r.Text, r.Phrases = Parse(typed)
	r.Whole = ""
	if r.Text != typed {
		r.Whole = typed
	}
}

// HasWords reports whether r may find or exclude items by their words.
func (r *SearchRequest) HasWords() bool {
	return strings.TrimSpace(r.Text) != "" || len(r.Phrases) > 0 || len(r.Alike) > 0
}

// ListDepth returns Depth or its default.
func (r *SearchRequest) ListDepth() int { return cmp.Or(r.Depth, max(FusedItems, r.Limit)) }

func (r *SearchRequest) facetLimit() int { return cmp.Or(r.FacetLimit, api.DefaultFacetLimit) }

// Truncated names the parts of a result that a limit has cut, in order and each once. See api.SearchAnswer.Truncated.
type Truncated []string

// Add adds parts.
func (t *Truncated) Add(parts ...string) {
	for _, part := range parts {
		if at, known := slices.BinarySearch(*t, part); !known {
			*t = slices.Insert(slices.Clip(*t), at, part)
		}
	}
}

// SearchResult is the result of SearchOf.
type SearchResult struct {
	Hits []Hit `json:"Hits"`
	// Matches is the number of items that contain all words but the small ones or, if there is none, those of the best item or more; -1:
	// not known, because a member without ident.CapFinding has searched a shard with a range. With a vector, it is the length of the list.
	Matches int `json:"Matches"`
	// Partial is the number of other items that the list has besides the Matches.
	Partial int        `json:"Partial,omitempty"`
	Words   int        `json:"-"` // of the text
	Relaxed Relaxation `json:"Relaxed,omitzero"`
	// Bests describes the best items of a shard that has none with all words, and was not told about the others. Its Matches are then
	// only the items that have all words by anticipation.
	Bests *Bests `json:"Bests,omitempty"`
	// Front describes the first items of a shard that was not told the Cutoff.
	Front *Front `json:"Front,omitempty"`
	// Full reports that Matches counts the items that contain all words but the small ones.
	Full bool `json:"Full"`
	// Exhausted reports that there are fewer hits than Limit because the scan for diverse items reached its bound,
	// although there may be more.
	Exhausted   bool         `json:"Exhausted"`
	Passed      bool         `json:"-"` // Diversity has left out an item
	Corrections []Correction `json:"Corrections"`
	Facets      []Facet      `json:"Facets"` // in the order of the request
	// Bounds lacks the attributes in which no match has a number.
	Bounds    map[string]api.Bounds `json:"Bounds,omitempty"`
	Truncated Truncated             `json:"Truncated,omitempty"`
	// Unindexed is about how many items are not indexed yet, or with former settings.
	Unindexed uint64 `json:"Unindexed"`
	// Whole reports that there are such items, and that the result lacks none of them, because it was found in the columns.
	Whole bool `json:"-"`
	// Building reports that a personal search lacks what other users have done, because their panel is being built.
	Building bool `json:"Building,omitempty"`
}

// Settle completes the result of a whole collection. If the filter has removed all of the best matches, the others are only
// partial matches: otherwise adding a filter could raise the count.
func (out *SearchResult) Settle() {
	if out.Relaxed.Unfiltered <= out.Relaxed.Selected {
		return
	}

	out.Matches, out.Partial, out.Bounds = 0, out.Partial+out.Matches, nil
	for i := range out.Facets {
		out.Facets[i].Values = []FacetValue{}
	}
}

// IndexBehindError reports that items are not indexed yet.
type IndexBehindError struct{ Unindexed uint64 }

func (e *IndexBehindError) Error() string {
	return fmt.Sprintf("about %d items are not indexed yet", e.Unindexed)
}

// Problem implements api.ClientError.
func (e *IndexBehindError) Problem() *api.Problem {
	return api.NewProblem(api.CodeIndexBehind, e.Error()).Exceeds(float64(e.Unindexed), 0, "items")
}

// DimensionError refuses a vector.
type DimensionError struct {
	Collection string
	Have, Want int
}

func (e *DimensionError) Error() string {
	return fmt.Sprintf("collection %q has embeddings of dimension %d, not %d", e.Collection, e.Want, e.Have)
}

// Problem implements api.ClientError.
func (e *DimensionError) Problem() *api.Problem {
	return api.NewProblem(api.CodeDimensionMismatch, e.Error())
}
