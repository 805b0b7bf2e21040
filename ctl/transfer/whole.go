package transfer

import (
	"context"
	"fmt"
	"slices"
)

// ConflictDeleted is the code of a ConflictError for a collection that an earlier run had loaded, and that was deleted since.
const ConflictDeleted = "target_lacks_collection"

// CheckWhole returns a *ConflictError if the target lacks a collection after Run has succeeded. The target has one cursor for all
// collections, so a run that resumes does not notice that one of them was deleted.
func (p *Plan) CheckWhole(ctx context.Context) error {
	if !p.Resumes {
		return nil
	}
	least, err := p.target.committed(ctx)
	if err != nil {
		return err
	}
	there, err := p.target.list(ctx, least)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(p.in.Collections()), func(name string) bool {
		_, ok := there.schemas[name]
		return ok || p.in.deletes[name]
	})
	if len(missing) == 0 {
		return nil
	}
	return &ConflictError{ConflictDeleted, fmt.Sprintf("%s was deleted in the target after an earlier run had loaded it; to load all again, pass --again --merge",
		quoted(missing))}
}
