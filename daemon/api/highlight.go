package api

// Highlighting limits.
const (
	MaxHighlighted = 16  // attributes in a request
	MaxHighlights  = 100 // matches per attribute of a result; further ones are omitted unless the search has limit=1
)

// Highlight is the position of a matching word in one of an item's strings. End offsets are exclusive.
type Highlight struct {
	// Element is the zero-based index of the string that contains the word. It is 0 unless the attribute is
	// an array.
	Element int `json:"element"`
	// Start and End are offsets in UTF-16 code units, as used by JavaScript, Java and C#.
	Start int `json:"start"`
	End   int `json:"end"`
	// ByteStart and ByteEnd are offsets in UTF-8 bytes, as used by Go and Rust.
	ByteStart int `json:"byte_start"`
	ByteEnd   int `json:"byte_end"`
}

// Limits of snippets.
const (
	DefaultSnippetWords = 20
	MaxSnippetWords     = 500
)

// Snippet is an excerpt of an attribute, as plain text without markup.
type Snippet struct {
	Text string `json:"text"`
	// Highlights holds the positions of the matching words in Text. If the attribute is an array, Element is the index of
	// the string that was excerpted.
	Highlights []Highlight `json:"highlights"`
	// CutBefore and CutAfter say whether the string has more words before and after Text.
	CutBefore bool `json:"cut_before"`
	CutAfter  bool `json:"cut_after"`
}
