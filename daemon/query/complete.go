package query

import "github.com/tidaldb/tidal/daemon/query/corpus"

// completeness describes how up to date a read needs the index to be. Its check method is the only place that
// decides whether a single store's result is complete.
type completeness struct {
	required  bool // Fail the read rather than omit items.
	hasWaited bool // All pending items were written after the read arrived. See Backlog.
}

// check returns the approximate number of items that a read may miss. words is the full-text index if the
// read uses it, and nil otherwise. It returns an *IndexBehindError if items may be missing and c.required is
// set.
func (c completeness) check(items *corpus.Corpus, words *corpus.Index) (lacking uint64, err error) {
	switch {
	case !c.hasWaited:
		lacking = items.Unindexed()
	case words != nil:
		// The read need not reflect later writes, so an item may be found by its previous text, unless the
		// scope withholds that text.
		lacking, err = words.Withheld()
	}

	if err == nil && lacking > 0 && c.required {
		err = &IndexBehindError{lacking}
	}
	return lacking, err
}
