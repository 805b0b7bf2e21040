package query

import "github.com/tidaldb/tidal/daemon/query/corpus"

// completeness is what a read asks of the index. Its method is the one place that decides whether a result from one store is complete.
type completeness struct {
	required  bool // The read fails instead of lacking items.
	hasWaited bool // All items that are pending were written after the read had arrived. See Backlog.
}

// check returns about how many items a read may lack. words is the index if the read uses the words of items, and otherwise nil.
// Errors: *IndexBehindError, or those of the store.
func (c completeness) check(items *corpus.Corpus, words *corpus.Index) (lacking uint64, err error) {
	switch {
	case !c.hasWaited:
		lacking = items.Unindexed()
	case words != nil:
		// The read need not reflect later writes, so an item may be found by its former words. But a scope can withhold those.
		lacking, err = words.Withheld()
	}

	if err == nil && lacking > 0 && c.required {
		err = &IndexBehindError{lacking}
	}
	return lacking, err
}
