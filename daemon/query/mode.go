package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// Switches turn on what later releases have changed in a search. All members must rank alike, so each switch waits for a capability.
// They are the form in which requests travel. Only modeOf reads them, and the stages get a mode.
type Switches struct {
	// Stepwise makes the matches the best items if none has all words, and not those with any. It needs ident.CapLasting in a shard.
	Stepwise bool `json:"Stepwise,omitempty"`
	// Weighted makes a shard choose its matches by their scores, as a replicated collection always does. It needs ident.CapTitles.
	Weighted bool `json:"Weighted,omitempty"`
	// Refined is as in an Input. It needs Weighted and ident.CapAnalyses, also in a replicated collection.
	Refined bool `json:"Refined,omitempty"`
}

// fallback says which items are the matches of a text if none has all words.
type fallback uint8

const (
	toBestWords fallback = iota // those with the words of the item with the highest score
	toMostWords                 // those with the most words, as before ident.CapTitles
	toAnyWord                   // those with any word, as before ident.CapLasting
)

// mode is how a text is read and matched in one collection.
type mode struct {
	input    interpret.Input
	fallback fallback
}

// modeOf translates the switches of a request.
func modeOf(r *SearchRequest, c *entity.Collection) mode {
	unweighted := c.Sharded && !r.Weighted
	m := mode{input: Input{Text: r.Text, Whole: r.Whole, Unweighted: unweighted, Refined: r.Refined && !unweighted}}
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

// kind is the list that a search makes.
type kind uint8

const (
	kindWithoutText kind = iota
	kindByText
	kindByVector
	kindByTextAndVector
	kindByLikeWords
)

// kindOf returns the kind of a request whose text has words or not.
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
