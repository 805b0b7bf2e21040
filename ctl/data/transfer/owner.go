package transfer

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// An input may delete a collection only if it was empty when the input began to fill it. The deletion may
// come in a later run, so the collection stores that input's name. Without the name, its data counts as the
// target's own.

// ownerSource is the per-collection note that holds the name of the input that filled the collection.
const ownerSource = "filled-by"

// ConflictOwnData is the ConflictError reason for an input that would delete a collection containing the
// target's own data.
const ConflictOwnData = "deletes_target_data"

func (p *Plan) ownDataConflict(collection string) error {
	keep := "pass --again --merge, which copies the source as it is now"
	if p.in.deletes != nil {
		keep = "export the source again, and import that file with --merge"
	}
	return &ConflictError{ConflictOwnData, fmt.Sprintf("the source has deleted the collection %q, which in the target may have data that did not come from this "+
		"source; to discard that data, delete the collection in the target and rerun the command; to keep it, %s", collection, keep)}
}

// setOwned records whether all of collection's data came from the input.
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
	}
	least, err := a.target.committed(ctx)
	if err != nil {
		return false, err
	}
	filled, err := a.target.hasData(ctx, collection, least)
	return !filled, err
}

// claim records collection's owner before the input writes to it. A merge also clears another input's claim.
func (a *applier) claim(ctx context.Context, collection string) error {
	owned, err := a.owns(ctx, collection)
	if err != nil {
		return err
	}
	if err := a.setOwned(ctx, collection, owned); err != nil {
		return err
	}
	if err := a.claimAges(ctx, collection); err != nil {
		return err
	}
	if err := a.openVisit(ctx, collection); err != nil {
		return err
	}
	if err := a.rememberID(ctx, collection); err != nil {
		return err
	}
	return a.target.setFilling(ctx, collection, filling{Input: a.in.name, Whole: a.whole, CursorHome: a.cursorHome})
}
