package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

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

// modeOf returns the mode for r's rules in c.
func modeOf(r *SearchRequest, c *entity.Collection) mode {
	rules := r.Rules
	unweighted := c.Sharded && !rules.WeighsShardWords
	if unweighted { // These rules build on word weights.
		rules.AnticipatesTerms = false
		rules.ScoresProximity = false
		rules.MatchesMoreWords = false
	}

	m := mode{input: Input{Text: r.Text, Whole: r.Whole, Unweighted: unweighted, Rules: rules}}
	switch {
	case !rules.FallsBackToBest:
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
