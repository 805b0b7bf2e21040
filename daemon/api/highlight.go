package api

// Limits of highlights.
const (
	MaxHighlighted = 16  // attributes in a request
	MaxHighlights  = 100 // places in one attribute of a result; later ones are left out unless the limit of the search is 1
)

// Highlight is the place of a word that matches a search, in a text of an item. Ends are exclusive.
type Highlight struct {
	// Element says which of the attribute's values has the word, from 0. It is 0 unless the attribute is an array.
	Element int `json:"element"`
	// Start and End count UTF-16 code units, by which JavaScript, Java and C# index a string.
	Start int `json:"start"`
	End   int `json:"end"`
	// ByteStart and ByteEnd count the bytes of UTF-8, by which Go and Rust index a string.
	ByteStart int `json:"byte_start"`
	ByteEnd   int `json:"byte_end"`
}
