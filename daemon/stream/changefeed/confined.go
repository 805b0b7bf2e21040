package changefeed

import (
	"bytes"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Filtering lines is not enough for Query.Confined. A position within a snapshot contains the last state key
// that was scanned, such as another collection's name, and the size of a batch shows how many keys were
// skipped. A confined snapshot therefore never counts or stops at a key that it does not return.

// followScope applies Query.Scope. It must be called after the entries to be filtered have been chosen: the scope is
// then at least as new as each of them.
func (r *Reader) followScope(ofFeed []string) error {
	if r.Scope == nil {
		return nil
	}

	collections, err := r.Scope(ofFeed)
	if err != nil {
		return err
	}
	r.Collections = collections
	r.Confined = collections != nil
	return nil
}

// confineSections replaces the section with all schemas by one for each of collections, and removes the
// idempotency receipts, of which there can be too many to skip in one read.
func confineSections(all []section, collections []string) []section {
	receipts, _ := entity.ReceiptBounds(0, math.MaxUint32)
	hasReceipts := func(s section) bool { return bytes.Equal(s.Lower, receipts) }
	return withSchemasOf(slices.DeleteFunc(all, hasReceipts), collections)
}

// readOwnFacts returns the first limit pairs in keys that hold deduplication state for any of collections.
func readOwnFacts(view *state.View, keys change.Range, limit int, collections []*entity.Collection) (change.Page, error) {
	var own change.Page
	for {
		page, err := change.ReadPage(view, keys, snapshotRows, scanBytes)
		if err != nil {
			return change.Page{}, err
		}

		for _, pair := range page.Pairs {
			rows, _, err := pair.AppendFacts(nil, change.Position{}, collections, entity.Salt{}, true)
			switch {
			case err != nil:
				return change.Page{}, err
			case len(rows) == 0:
			case len(own.Pairs) == limit:
				own.More = true
				return own, nil
			default:
				own.Pairs = append(own.Pairs, pair)
			}
		}

		if !page.More {
			return own, nil
		}
		keys.Lower = successor(page.Pairs[len(page.Pairs)-1].Key)
	}
}

// successor returns the smallest key that is greater than key.
func successor(key []byte) []byte { return append(slices.Clip(key), 0) }

// namesOrigin reports whether line contains the name of the collection that its own was restored from.
func namesOrigin(line *change.Line) bool {
	return slices.ContainsFunc(line.Applied, func(a api.Applied) bool { return a.Origin != "" })
}
