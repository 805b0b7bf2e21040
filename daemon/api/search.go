package api

import "encoding/json"

// MaxFacets bounds the attributes whose values a search counts.
const MaxFacets = 16

// Limits of a search.
const (
	DefaultFacetLimit  = 100
	MaxFacetLimit      = 10_000   // values of a facet
	MaxFacetValueBytes = 1024     // of a value that a facet counts, in JSON
	MaxFacetQueryBytes = 256      // of the words in facet_query
	MaxDistinctScan    = 100_000  // items that distinct examines in one store to fill a page
	MaxGroups          = 100_000  // values that SearchAnswer.Groups counts
	MaxFacetGroups     = 250_000  // pairs of a facet value and a group that one shard counts exactly, divided among the facets
	MaxDepth           = 10_000   // items of a list by vector
	MaxQueryBytes      = 64 << 10 // of q, and of filter
)

// The values of the parameter match.
const (
	MatchAny  = "any"  // items that lack words follow those that have all
	MatchAll  = "all"  // only items with every word are found
	MatchBest = "best" // only the items that SearchAnswer.Matches counts are found
)

// The values of the parameter facet_count.
const (
	CountItems  = "items"  // a facet counts the matches that have each value
	CountGroups = "groups" // with distinct, a facet counts the groups in which some match has each value
)

// The parts of a response that SearchAnswer.Truncated names, and how to get the rest.
const (
	TruncatedResults     = "results"     // the list ends early: raise depth with a vector, or narrow the filter
	TruncatedFacet       = "facets."     // followed by an attribute: raise facet_limit
	TruncatedCompletions = "completions" // more words begin with the last one than are searched: type on
	TruncatedCorrections = "corrections" // more words may be similar to an unknown one: correct it, or search for fewer words
	TruncatedSynonyms    = "synonyms"    // more synonyms apply than are searched: search for fewer words
	TruncatedWords       = "words"       // q has more words than are searched: type fewer
	TruncatedHighlights  = "highlights"  // a result has more places: request it with limit=1
	TruncatedDistinct    = "distinct"    // too many items share their groups to find further ones: narrow the filter
	TruncatedGroups      = "groups"      // there are more groups than are counted exactly: narrow the filter
	TruncatedRules       = "rules"       // the rules that apply have more pins or boosts than a request can use: let fewer of them overlap
)

// AllAttributes, in the parameter highlight, stands for every searched attribute.
const AllAttributes = "*"

// RequireComplete makes a search fail unless all items are indexed.
const RequireComplete = "complete"

// SearchRequest is the body of POST /search: the parameters of GET /search.
type SearchRequest struct {
	Q           string    `json:"q,omitempty"`      // at most 64 words; empty: all items, by signal score
	Vector      []float32 `json:"vector,omitempty"` // orders items by the similarity of their embeddings
	Filter      string    `json:"filter,omitempty"` // genre:Drama|Comedy,rating:7..,-distributor:Paramount
	User        string    `json:"user,omitempty"`   // whose hidden items are left out
	Collection  string    `json:"collection,omitempty"`
	Limit       *uint64   `json:"limit,omitempty"`     // 0 to 1000; default 20
	Facets      []string  `json:"facets,omitempty"`    // attributes whose values are counted
	Diversity   string    `json:"diversity,omitempty"` // ATTRIBUTE:N: at most N of the results share a value
	Typos       *bool     `json:"typos,omitempty"`     // false: typos are not corrected
	Highlight   []string  `json:"highlight,omitempty"` // attributes in which the places of matches are returned
	Explain     bool      `json:"explain,omitempty"`
	Require     string    `json:"require,omitempty"` // complete
	Consistency string    `json:"consistency,omitempty"`
	MinIndex    uint64    `json:"min_index,omitempty"`
	MaxLag      string    `json:"max_lag,omitempty"` // a duration, such as 5s

	Sort    string   `json:"sort,omitempty"`    // price:asc,year:desc
	Order   string   `json:"order,omitempty"`   // new, trending, personal or near
	Offset  uint64   `json:"offset,omitempty"`  // number of results that precede the page: at most 10,000
	Next    string   `json:"next,omitempty"`    // from the response with the previous page
	Fields  []string `json:"fields,omitzero"`   // attributes to return; default: all
	Exclude []string `json:"exclude,omitempty"` // ids of items to leave out

	Match      string   `json:"match,omitempty"`       // all, best or any; default: any
	Depth      uint64   `json:"depth,omitempty"`       // length of the list by vector: at most 10,000; default 200, or limit if that is more
	FacetLimit uint64   `json:"facet_limit,omitempty"` // values of each facet: at most 10,000; default 100
	Bounds     []string `json:"bounds,omitempty"`      // attributes whose lowest and highest numbers are returned
	Selectable bool     `json:"selectable,omitempty"`  // facets and bounds ignore the filter's choices for their own attribute

	FacetQuery string   `json:"facet_query,omitempty"` // ATTRIBUTE:WORDS: only the facet's values in which each word begins some word
	Snippet    []string `json:"snippet,omitempty"`     // ATTRIBUTE:N: each result gets an excerpt of N words
	Distinct   string   `json:"distinct,omitempty"`    // an attribute: only the best item with each value is returned
	FacetCount string   `json:"facet_count,omitempty"` // items or groups: what the facets count; default: items

	Boost  []string `json:"boost,omitempty"`  // FILTER^FACTOR multiplies the scores of the items that satisfy the filter: at most 8
	Near   string   `json:"near,omitempty"`   // LAT,LON in degrees: each result gets its distance from there
	Within string   `json:"within,omitempty"` // only items at most so far from Near: 500m, 25km or 10mi
	Place  string   `json:"place,omitempty"`  // PATH or LATPATH,LONPATH: where items have their places; default: the usual attributes

	Rules   string       `json:"rules,omitempty"`   // on or off: whether merchandising rules apply; default: on
	Preview *RulePreview `json:"preview,omitempty"` // tries rules without saving them; it needs the role read
}

// SearchAnswer is the body of GET and POST /search.
type SearchAnswer struct {
	Results []SearchItem `json:"results"`
	// Matches is how many items contain every word but the small ones or, if there is none, those of the best item.
	// With a vector, it is the length of the list.
	Matches *int `json:"matches"`
	// Groups is the number of groups among the matches. It is only there with distinct.
	Groups *int `json:"groups,omitempty"`
	// PartialMatches is how many items with fewer words the list has besides the matches.
	PartialMatches int `json:"partial_matches,omitempty"`
	// Relaxed says that a result on this page, or an item that Matches counts, lacks a word. match=all prevents that.
	Relaxed bool `json:"relaxed,omitempty"`
	// DroppedWords are the words of q that a match lacks or, without matches, one of the first results.
	DroppedWords []string `json:"dropped_words,omitempty"`
	// Ignored names the parameters that had no effect on this page: sort.ATTRIBUTE, diversity and distinct if no result has the attribute,
	// highlight, snippet and explain if no result has one, vector without embeddings, and depth, facet_limit, facet_count and selectable without what they refine.
	// It also has boost without a score, a personal order without a user, and PARAMETER.ATTRIBUTE if no item has a suitable value there.
	Ignored []string `json:"ignored,omitempty"`
	// Truncated names the parts that a limit has cut: results, facets.ATTRIBUTE, completions, corrections, synonyms, highlights, words,
	// distinct, groups, rules.
	Truncated []string `json:"truncated,omitempty"`
	// Rules names the merchandising rules that apply, in order of precedence.
	Rules []string `json:"rules,omitempty"`
	// Exhausted says that results are few because diversity has passed over too many items.
	Exhausted bool `json:"exhausted"`
	// Corrections has the words that were found instead of words that no item contains.
	Corrections map[string][]string `json:"corrections,omitempty"`
	// Facets has the number of matches by attribute and value: the most frequent values, see facet_limit.
	Facets map[string]map[string]int `json:"facets,omitempty"`
	// Bounds has the lowest and highest number among the matches by attribute, unless no match has a number there.
	Bounds map[string]Bounds `json:"bounds,omitempty"`
	// Indexing is there while some items are not indexed yet, or not with the settings in force.
	Indexing *Indexing `json:"indexing,omitempty"`
	Reflects
	Degraded          bool               `json:"degraded"` // the results may be incomplete: see indexing, unavailable_shards and lag_events
	UnavailableShards []UnavailableShard `json:"unavailable_shards"`
	// Next is the cursor of the next page; left out: this page is the last one.
	Next string `json:"next,omitempty"`
}

// Bounds are the lowest and the highest number of an attribute.
type Bounds struct {
	Min float64 `json:"min"`
	Max float64 `json:"max"`
}

// Indexing says how far the search index is behind.
type Indexing struct {
	Pending uint64 `json:"pending"` // about how many items
}

// SearchItem is an item that was found.
type SearchItem struct {
	ID          string             `json:"id"`
	Score       float64            `json:"score"`
	Attrs       json.RawMessage    `json:"attrs"`
	Explanation *SearchExplanation `json:"explanation,omitempty"`
	// Distance is that of the item's nearest place from the point in near, in metres; left out: it has no place, or there is no near.
	Distance *float64 `json:"distance,omitempty"`
	// Partial says that the item lacks a word of q, other than a small one such as "for".
	Partial bool `json:"partial,omitempty"`
	// Highlights has the places of matching words, in order, for those attributes of the parameter highlight that have some.
	Highlights map[string][]Highlight `json:"highlights,omitempty"`
	// Snippets has an excerpt for each attribute of the parameter snippet in which the item has text.
	Snippets map[string]Snippet `json:"snippets,omitempty"`
}

// SearchExplanation has the parts of a score, which add up to it before Boost and PersonalFactor multiply it.
type SearchExplanation struct {
	Words      []WordScore `json:"words"`
	Popularity float64     `json:"popularity"`
	// Rank is only there in a search for a text and a vector. Then the score is the sum of 1 / (10 + rank), and the parts above
	// add up to the score of the text.
	Rank *SearchRanks `json:"rank,omitempty"`
	// Trend is only there with order=trending. Then the score follows from it, and the parts above add up to the score of the text.
	Trend *TrendExplanation `json:"trend,omitempty"`

	Boost *BoostExplanation `json:"boost,omitempty"`
	// PersonalFactor is only there with order=personal, if the user has interests or there are similar users.
	PersonalFactor float64 `json:"personal_factor,omitempty"`
	// Count is the number of days on which the user chose the item, if there are several. PersonalFactor includes the lift for
	// these repeats.
	Count int `json:"count,omitempty"`

	PinExplanation
}

// SearchRanks are the ranks of an item, from 1, by text and by vector; left out: it is not within the depth.
type SearchRanks struct {
	Text   int `json:"text,omitempty"`
	Vector int `json:"vector,omitempty"`
}

// WordScore is what a word of a search adds to a score.
type WordScore struct {
	Word  string  `json:"word"`
	Term  string  `json:"term"` // the word of the item that matches it
	Typos int     `json:"typos"`
	Score float64 `json:"score"`
}

// SearchSettings say how the items of a collection are searched.
type SearchSettings struct {
	// Fields are the searched attributes, and how often each of their words counts: 1 to 100. An empty map means all
	// attributes, and titles with 3. Nil keeps the present fields, and means all for a new collection.
	Fields     map[string]int `json:"fields,omitzero"`
	Language   string         `json:"language,omitempty"`   // of the stemmer, or none; default: english
	Popularity *float64       `json:"popularity,omitempty"` // how much more the most popular item scores: 0 to 10; default: 1
	// Synonyms has, for words of a search, other words that it also finds: {"nyc": ["new york"]}. An entry works in one direction.
	Synonyms map[string][]string `json:"synonyms,omitempty"`
	// SynonymGroups has groups of words that all find each other: [["couch", "sofa"]].
	SynonymGroups [][]string `json:"synonym_groups,omitempty"`
	// Rules are the merchandising rules, by name. Nil keeps the present rules, and an empty map removes them.
	Rules map[string]Rule `json:"rules,omitzero"`
	// Links says that links are searched like other words. Default: only those in titles, and in Fields whose whole text is one.
	Links bool `json:"links,omitempty"`
	// Plain says that texts have no markup, so what looks like a tag or an entity is searched as it is written.
	Plain bool `json:"plain,omitempty"`
}
