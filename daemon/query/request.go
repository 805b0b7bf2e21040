package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// SearchRequest requests the items in a collection that match a query and a filter. Round holds the
// inter-shard protocol state. In JSON, both form one object.
type SearchRequest struct {
	Collection string `json:"Collection"`

	// These fields determine which items match.

	Text string `json:"Text"` // if empty, all items match and are ordered by signal score
	// Whole is what the user has typed, if that differs from Text. See SetInput.
	Whole string `json:"Whole,omitempty"`
	// Phrases lists the required and excluded phrases (see Parse). The words of required phrases also appear
	// in Text.
	Phrases []Phrase `json:"Phrases,omitempty"`
	NoTypos bool     `json:"NoTypos,omitempty"` // no word is corrected
	// AllWords requires every word to match, even in the vector search results.
	AllWords bool `json:"AllWords,omitempty"`
	// OnlyMatches ranks every match before the partial matches, so that DropPartial can remove those.
	OnlyMatches bool          `json:"OnlyMatches,omitempty"`
	Filter      filter.Filter `json:"Filter"`
	Without     []string      `json:"Without"`          // ids of items to leave out
	User        string        `json:"User"`             // optional; items that this user hides are left out
	Unseen      bool          `json:"Unseen,omitempty"` // also leave out the items that User has interacted with
	Scope       Scope         `json:"-"`                // a shard gets it once for all queries

	// These fields determine the order.

	// Vector is an optional query vector of 32-bit floats, encoded like entity.Embedding. Items are ordered
	// by embedding similarity. If Text is set too, the search is hybrid and fuses both rankings.
	Vector []byte `json:"Vector"`
	// Depth is the number of vector results, and of full-text results fused with them. See ListDepth for the
	// default.
	Depth int `json:"Depth,omitempty"`
	// Sort replaces ordering by score. With Text, it returns only the items counted in Matches. It cannot be
	// combined with Vector or Diversity.
	Sort Sort `json:"Sort,omitempty"`
	// Boosts multiply the scores, if the order has any.
	Boosts []Boost `json:"Boosts,omitempty"`
	// Personal personalizes the scores for User with collaborative filtering. It cannot be combined with
	// Sort.
	Personal bool `json:"Personal,omitempty"`

	// These fields select the page and the optional parts of the result.

	Limit int `json:"Limit"` // maximum number of hits; none if 0 or less
	// Skip is the number of leading hits that the caller discards. They count towards Limit and may be empty.
	// It cannot be combined with Diversity.
	Skip int `json:"-"`
	// Shown holds the items from earlier pages. They are excluded from the hits, but count for everything
	// else.
	Shown      Shown     `json:"Shown,omitzero"`
	Diversity  Diversity `json:"Diversity"`
	Facets     []string  `json:"Facets"` // attributes
	FacetLimit int       `json:"-"`      // values per facet; defaults to api.DefaultFacetLimit
	// Distinct returns only the best item of each group, and Shown then holds groups. CountsGroups also asks for their
	// number.
	Distinct     Distinct         `json:"Distinct,omitempty"`
	CountsGroups bool             `json:"CountsGroups,omitempty"`
	FacetQuery   FacetQuery       `json:"FacetQuery,omitzero"`
	Snippets     []SnippetRequest `json:"Snippets,omitempty"`
	// FacetGroups makes the facets count the groups of that attribute instead of items.
	FacetGroups Distinct `json:"FacetGroups,omitempty"`
	// Bounds are attributes whose lowest and highest numbers among the matches are returned.
	Bounds    []string `json:"Bounds,omitempty"`
	Highlight []string `json:"Highlight,omitempty"` // attributes to highlight
	AllPlaces bool     `json:"AllPlaces,omitempty"` // highlights are not cut at api.MaxHighlights
	Explain   bool     `json:"Explain"`

	// These fields determine which state is read.

	Now      int64   `json:"Now"`      // Unix ms, for scores without a text
	Pending  Pending `json:"Pending"`  // for the collection and User
	Complete bool    `json:"Complete"` // fail with an *IndexBehindError if items are pending
	// HasWaited reports that the read has waited for its Backlog, so its result is complete without later writes.
	HasWaited bool `json:"-"`
	// ExactPanel and PanelIndex apply to Personal. They correspond to FeedRequest.Exact and
	// FeedRequest.MinIndex.
	ExactPanel bool   `json:"ExactPanel,omitempty"`
	PanelIndex uint64 `json:"-"`

	Round
}

// SetInput parses the user's input into r.Text, r.Phrases and r.Whole.
func (r *SearchRequest) SetInput(typed string) {
	r.Text, r.Phrases = Parse(typed)
	r.Whole = ""
	if r.Text != typed {
		r.Whole = typed
	}
}

// Input returns the part of r that decides which terms match its words.
func (r *SearchRequest) Input() Input { return Input{Text: r.Text, Whole: r.Whole} }

// HasWords reports whether r may find or exclude items by their words.
func (r *SearchRequest) HasWords() bool {
	return strings.TrimSpace(r.Text) != "" || len(r.Phrases) > 0 || len(r.Alike) > 0
}

// Describes reports whether r asks for facets, bounds or the number of groups, which depend on all matches.
func (r *SearchRequest) Describes() bool { return len(r.Facets)+len(r.Bounds) > 0 || r.CountsGroups }

// Plain returns r without grouping, pagination, facets and bounds.
func (r SearchRequest) Plain() SearchRequest {
	r.Distinct = ""
	r.Diversity = Diversity{}

	r.Skip = 0
	r.Shown = Shown{}

	r.Facets = nil
	r.Bounds = nil
	r.CountsGroups = false
	return r
}

// ListDepth returns Depth or its default.
func (r *SearchRequest) ListDepth() int { return cmp.Or(r.Depth, max(FusedItems, r.Limit)) }

func (r *SearchRequest) facetLimit() int { return cmp.Or(r.FacetLimit, api.DefaultFacetLimit) }

// Truncated is the sorted set of result parts that hit a limit. See api.SearchAnswer.Truncated.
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
	// Matches is the number of items that contain all words other than stop words. If there are none, it
	// counts the items with the same words as the best item, or with more words. With a vector, it is the
	// length of the list.
	Matches int `json:"Matches"`
	// Included is how many of Matches are counted only because they are pinned.
	Included int `json:"-"`
	// Partial is the number of partial matches, which are listed in addition to Matches.
	Partial int        `json:"Partial,omitempty"`
	Words   int        `json:"-"` // number of query words
	Relaxed Relaxation `json:"Relaxed,omitzero"`
	// Bests describes the best items of a shard in which no item contains all words, if the request had no
	// Bests. Matches then counts only the items that match all words through anticipated terms.
	Bests *Bests `json:"Bests,omitempty"`
	// Front describes a shard's top items if the request had no Cutoff.
	Front *Front `json:"Front,omitempty"`
	// Full reports that Matches counts items that contain all words other than stop words.
	Full bool `json:"Full"`
	// Exhausted reports that there are fewer hits than Limit because the scan for diverse items reached its bound,
	// although there may be more.
	Exhausted   bool         `json:"Exhausted"`
	Passed      bool         `json:"-"` // Diversity has left out an item
	Corrections []Correction `json:"Corrections"`
	Facets      []Facet      `json:"Facets"`           // in the order of the request
	Groups      *Groups      `json:"Groups,omitempty"` // nil unless requested
	// Bounds omits attributes for which no match has a numeric value.
	Bounds    map[string]api.Bounds `json:"Bounds,omitempty"`
	Truncated Truncated             `json:"Truncated,omitempty"`
	// Unindexed is the approximate number of items that are unindexed or were indexed with previous settings.
	Unindexed uint64 `json:"Unindexed"`
	// Whole reports that the result is complete despite unindexed items, because it was computed from the
	// columns.
	Whole bool `json:"-"`
	// Building reports that a search could not be personalized, because the user panel is still being built.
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
	if out.Groups != nil {
		out.Groups = &Groups{}
	}
}

// DropPartial removes the partial matches from the settled result of r, which must have OnlyMatches.
func (out *SearchResult) DropPartial(r *SearchRequest) {
	out.Partial = 0
	out.Hits = slices.DeleteFunc(out.Hits, func(h Hit) bool { return !out.IsMatch(r, &h) })
}

// IsMatch reports whether Matches counts h, a hit in the settled result of r, which must have OnlyMatches.
func (out *SearchResult) IsMatch(r *SearchRequest, h *Hit) bool {
	switch {
	case out.Words == 0 || len(r.Vector) > 0:
		return true
	case out.Matches == 0:
		return false
	}
	return len(r.Sort) > 0 || h.Full || h.Leads // A sorted list has partial matches only if it has no others.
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

// DimensionError reports a query vector with the wrong dimension.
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
