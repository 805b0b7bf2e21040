package query

import (
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// These aliases re-export the stage types that appear in requests and results, so that callers need only this
// package.
type (
	Observation = corpus.Observation
	Pending     = corpus.Pending
	Scope       = corpus.Scope

	DictionaryTerm    = interpret.Term
	Input             = interpret.Input
	Phrase            = interpret.Phrase
	TooManyWordsError = interpret.TooManyWordsError

	Bests      = selection.Bests
	Boost      = selection.Boost
	Relaxation = selection.Relaxation
	Shown      = selection.Shown

	AlikeWord   = rank.AlikeWord
	Explanation = rank.Explanation
	Factors     = rank.Factors
	Front       = rank.Front
	Ranked      = rank.Item
	Ranks       = rank.Ranks
	Resemblance = rank.Resemblance
	Sort        = rank.Sort
	SortKey     = rank.SortKey
	Standing    = rank.Standing

	Correction      = present.Correction
	Distinct        = present.Distinct
	Diversity       = present.Diversity
	Facet           = present.Facet
	FacetQuery      = present.FacetQuery
	FacetValue      = present.FacetValue
	Groups          = present.Groups
	Hit             = present.Hit
	SnippetRequest  = present.SnippetRequest
	TextExplanation = present.TextExplanation
	WordScore       = present.WordScore
)

// The limits and sizes of the stages that callers need.
const (
	MaxWords    = interpret.MaxWords
	EnoughVoted = rank.EnoughVoted
	FusedItems  = rank.FusedItems
	PlaceBytes  = present.PlaceBytes
)

// Sort keys that are not attributes.
var (
	Closest  = rank.Closest
	Newest   = rank.Newest
	Trending = rank.Trending
)
