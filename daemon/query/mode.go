package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// Switches enable search behaviour that was added in later releases. All members must rank identically, so
// each switch is gated on a capability. Switches are the wire format: only modeOf reads them, and the stages
// use a mode.
type Switches struct {
	// Stepwise makes a search fall back to the best items, rather than all items with any word, when no item
	// contains every word. On a shard it requires ident.CapLasting.
	Stepwise bool `json:"Stepwise,omitempty"`
	// Weighted makes a shard choose its matches by their scores, as a replicated collection always does. It needs ident.CapTitles.
	Weighted bool `json:"Weighted,omitempty"`
	// Refined sets Input.Refined. It requires Weighted and ident.CapAnalyses, even in a replicated
	// collection.
	Refined bool `json:"Refined,omitempty"`
	// Precise sets Input.Precise. It requires ident.CapRanking, even in a replicated collection.
	Precise bool `json:"Precise,omitempty"`
}

// fallback determines which items match when none contains all query words.
type fallback uint8

const (
	toBestWords fallback = iota // items with the same words as the top-scoring item
	toMostWords                 // items with the most words, as before ident.CapTitles
	toAnyWord                   // items with any word, as before ident.CapLasting
)

// mode determines how a query is interpreted and matched in one collection.
type mode struct {
	input    interpret.Input
	fallback fallback
}

// modeOf translates the switches of a request.
func modeOf(r *SearchRequest, c *entity.Collection) mode {
	unweighted := c.Sharded && !r.Weighted
	m := mode{input: Input{Text: r.Text, Whole: r.Whole, Unweighted: unweighted, Refined: r.Refined && !unweighted, Precise: r.Precise}}
	switch {
	case !r.Stepwise:
		m.fallback = toAnyWord
	case unweighted:
		m.fallback = toMostWords
	}
	return m
}

// Input returns the part of r that decides which terms of a collection match its words.
func (r *SearchRequest) Input(c *entity.Collection) Input { return modeOf(r, c).input }

// kind is the retrieval method of a search.
type kind uint8

const (
	kindWithoutText kind = iota
	kindByText
	kindByVector
	kindByTextAndVector
	kindByLikeWords
)

// kindOf returns r's kind. hasWords reports whether its text contains any words.
func kindOf(r *SearchRequest, hasWords bool) kind {
	switch hasVector := len(r.Vector) > 0; {
	case len(r.Alike) > 0:
		return kindByLikeWords
	case hasVector && (!hasWords || r.ByVector):
		return kindByVector
	case hasVector && len(r.Sort) == 0:
		return kindByTextAndVector
	case hasWords:
		return kindByText
	}
	return kindWithoutText
}
