package transfer

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// An input may delete only a collection that was empty when it began to fill it. The run that meets the deletion can be a later
// one, so the collection stores the name of that input. Without the name, its data counts as the target's own.

// ownerSource is the source of a collection whose mark is the name of the input that has filled it.
const ownerSource = "filled-by"

// ConflictOwnData is the code of a ConflictError for an input that deletes a collection with data of the target's own.
const ConflictOwnData = "deletes_target_data"

func (p *Plan) ownDataConflict(collection string) error {
	keep := "pass --again --merge, which copies the source as it is now"
	if p.in.deletes != nil {
		keep = "export the source again, and import that file with --merge"
	}
	return &ConflictError{ConflictOwnData, fmt.Sprintf("the source has deleted the collection %q, which in the target may have data that did not come from this "+
		"source; to discard that data, delete the collection in the target and rerun the command; to keep it, %s", collection, keep)}
}

// setOwned records whether all data of a collection is from the input.
func (a *applier) setOwned(ctx context.Context, collection string, owned bool) error {
	a.owned[collection] = owned
	name := ""
	if owned {
		name = a.in.name
	}
	return load.SetNote(ctx, a.target.Client, a.target.note(collection, ownerSource), name)
}

// owns reports whether a collection is missing, is empty, or was filled by the input alone.
func (a *applier) owns(ctx context.Context, collection string) (bool, error) {
	name, err := load.Note(ctx, a.target.Client, a.target.note(collection, ownerSource))
	switch {
	case client.HasCode(err, api.CodeUnknownCollection), name == a.in.name:
		return true, nil
	case err != nil:
		return false, err
	case a.warned && a.owned[collection]: // the target cannot store the name
		return true, nil
	}
	least, err := a.target.committed(ctx)
	if err != nil {
		return false, err
	}
	filled, err := a.target.hasData(ctx, collection, least)
	return !filled, err
}

// claim records who has filled a collection, before the input writes to it. A merge also ends the claim of another input.
func (a *applier) claim(ctx context.Context, collection string) error {
	owned, err := a.owns(ctx, collection)
	if err != nil {
		return err
	}
	if err := a.setOwned(ctx, collection, owned); err != nil {
		return err
	}
	if err := a.rememberID(ctx, collection); err != nil {
		return err
	}
	return a.target.setFilling(ctx, collection, filling{Input: a.in.name, Whole: a.whole})
}
