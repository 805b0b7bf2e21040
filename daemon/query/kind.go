package query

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
