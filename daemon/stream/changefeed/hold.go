package changefeed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// A feed with HoldOnSchema sends nothing after a schema change until its checkpoint has passed it, so that the consumer
// can change its index before data of the new form arrives.

// checkpointIn returns the position that the consumer of f has confirmed; the zero Position if that is of another history.
func checkpointIn(f api.Feed, h change.History) change.Position {
	if p, err := change.ParsePosition(f.Checkpoint.After); err == nil && p.History == h {
		return p
	}
	return change.Position{}
}

// schemaToConfirm returns the schema change that the consumer of f has to confirm; empty: there is none.
func (s *Source) schemaToConfirm(l log, f api.Feed) (string, error) {
	if !f.HoldOnSchema {
		return "", nil
	}
	all, err := s.catalogOf(l.view)
	if err != nil {
		return "", err
	}
	at := checkpointIn(f, l.end.History)
	if all.lastChange < at.Next() {
		return "", nil
	}

	candidates := all.byID
	if len(f.Collections) > 0 {
		candidates = all.only(f.Collections)
	}

	var later []entity.Collection
	for _, c := range candidates {
		if !strings.HasPrefix(c.Name, api.ReservedPrefix) && c.Version >= at.Next() {
			later = append(later, c)
		}
	}
	slices.SortFunc(later, func(a, b entity.Collection) int {
		return cmp.Or(cmp.Compare(a.Version, b.Version), strings.Compare(a.Name, b.Name))
	})
	for _, c := range later {
		if c.Version == at.Index { // the checkpoint is within the entry of the change
			passed, err := s.noSchemaChangeAfter(at, c.Name)
			if err != nil {
				return "", err
			}
			if passed {
				continue
			}
		}
		return fmt.Sprintf("schema %s@%d", c.Name, c.Version), nil
	}
	return "", nil
}

// noSchemaChangeAfter reports whether the rest of the entry at a position has no schema change of a collection.
func (s *Source) noSchemaChangeAfter(at change.Position, collection string) (bool, error) {
	only := change.Filter{Collections: []string{collection}, Kinds: []string{api.KindSchema}}
	r := &Reader{source: s, at: at, Query: Query{Feed: api.DefaultFeed, Filter: only}}
	changes, _, err := r.Read(1)
	if err != nil || len(changes) == 0 {
		return true, err
	}
	return changes[0].Position.Index > at.Index, nil
}
