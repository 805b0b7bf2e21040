package api

import "encoding/json"

// MaxFacets bounds the attributes whose values a search counts.
const MaxFacets = 16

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
	Typos       *bool     `json:"typos,omitempty"`     // false: typing errors are not corrected
	Highlight   []string  `json:"highlight,omitempty"` // attributes in which the places of matches are returned
	Explain     bool      `json:"explain,omitempty"`
	Require     string    `json:"require,omitempty"` // complete
	Consistency string    `json:"consistency,omitempty"`
	MinIndex    uint64    `json:"min_index,omitempty"`
	MaxLag      string    `json:"max_lag,omitempty"` // a duration, such as 5s

	Sort    string   `json:"sort,omitempty"`    // price:asc,year:desc
	Order   string   `json:"order,omitempty"`   // new or trending
	Offset  uint64   `json:"offset,omitempty"`  // number of results that precede the page: at most 10,000
	Next    string   `json:"next,omitempty"`    // from the response with the previous page
	Fields  []string `json:"fields,omitzero"`   // attributes to return; default: all
	Exclude []string `json:"exclude,omitempty"` // ids of items to leave out
}

// SearchAnswer is the body of GET and POST /search.
type SearchAnswer struct {
	Results []SearchItem `json:"results"`
	// Matches is how many items contain every word or, if there is none, any word; null: not known, which happens only with a
	// range on a sharded collection while a member lacks the capability finding.
	Matches *int `json:"matches"`
	// Exhausted says that results are few because diversity has passed over too many items.
	Exhausted bool `json:"exhausted"`
	// Corrections has the words that were found instead of words that no item contains.
	Corrections map[string][]string `json:"corrections,omitempty"`
	// Facets has the number of matches by attribute and value: the 100 most frequent values.
	Facets map[string]map[string]int `json:"facets,omitempty"`
	// Indexing is there while some items are not indexed yet, or not with the settings in force.
	Indexing *Indexing `json:"indexing,omitempty"`
	Reflects
	Degraded          bool               `json:"degraded"` // the results may be incomplete: see indexing and unavailable_shards
	UnavailableShards []UnavailableShard `json:"unavailable_shards"`
	// Next is the cursor of the next page; left out: this page is the last one.
	Next string `json:"next,omitempty"`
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
	// Highlights has the places of matching words, in order, for those attributes of the parameter highlight that have some.
	Highlights map[string][]Highlight `json:"highlights,omitempty"`
}

// SearchExplanation has the parts of a score, which add up to it.
type SearchExplanation struct {
	Words      []WordScore `json:"words"`
	Popularity float64     `json:"popularity"`
	// Rank is only there in a search for a text and a vector. Then the score is the sum of 1 / (10 + rank), and the parts above
	// add up to the score of the text.
	Rank *SearchRanks `json:"rank,omitempty"`
	// Trend is only there with order=trending. Then the score follows from it, and the parts above add up to the score of the text.
	Trend *TrendExplanation `json:"trend,omitempty"`
}

// SearchRanks are the ranks of an item, from 1, by text and by vector; left out: it is not among the best 200.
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
	// Fields are the searched attributes, and how often each of their words counts: 1 to 100. Default: all, title and name
	// with 3.
	Fields     map[string]int `json:"fields,omitempty"`
	Language   string         `json:"language,omitempty"`   // of the stemmer, or none; default: english
	Popularity *float64       `json:"popularity,omitempty"` // how much more the most popular item scores: 0 to 10; default: 1
	// Synonyms has, for words of a search, other words that it also finds: {"nyc": ["new york"]}. An entry works in one direction.
	Synonyms map[string][]string `json:"synonyms,omitempty"`
}
