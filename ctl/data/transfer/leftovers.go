package transfer

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/load"
)

// A leftover is a collection that an earlier run of a copy has filled, but that the source no longer lists. A resumed
// copy finds the deletion in the source's log. A copy that starts over keeps the collection: the source's API key may
// only have lost access, or the target may have the last copy of the data. The source's user deletions still apply to
// it, and a merge sweeps its items if the log still shows the deletion.

// findLeftovers returns the leftovers that have data. there lists the target's collections as of the index least.
func (p *Plan) findLeftovers(ctx context.Context, there listing, least uint64) (names []string, _ error) {
	if p.in.deletes != nil { // A file always has the same collections.
		return nil, nil
	}

	for _, name := range slices.Sorted(maps.Keys(there.schemas)) {
		if _, inInput := p.in.sharded[name]; inInput {
			continue
		}

		f, err := p.target.filling(ctx, name)
		if err != nil {
			return nil, err
		}
		if f.Input != p.in.name {
			continue
		}

		filled, err := p.target.hasData(ctx, name, least)
		if err != nil {
			return nil, err
		}
		if filled {
			names = append(names, name)
		}
	}
	return names, nil
}

// onlyLeftoversRemain reports whether the stored cursor is valid although none of the input's collections has data. It
// returns false if one of them was deleted in the target, which is how an operator makes a copy start over.
func (p *Plan) onlyLeftoversRemain(ctx context.Context) (bool, error) {
	isRecorded := false
	for _, name := range slices.Concat(p.leftovers, p.in.Collections()) {
		id, err := load.Note(ctx, p.target.Client, p.idNote(name))
		if err != nil {
			return false, err
		}
		if id == "" {
			continue
		}

		settings, err := p.target.settings(ctx, name)
		if err != nil || settings == nil || id != fmt.Sprint(settings.ID) {
			return false, err
		}
		isRecorded = isRecorded || slices.Contains(p.leftovers, name)
	}
	return isRecorded, nil
}

func leftoverWarning(names []string) string {
	return fmt.Sprintf("the target keeps %s from an earlier run, although the source no longer lists it; it may hold users who have "+
		"since been deleted, and later deletions will not reach it, so delete it in the target unless you need it", quoted(names))
}
