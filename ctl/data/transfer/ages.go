package transfer

import (
	"bytes"
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// checkAge removes the age from an item's line unless the target can use it. Items that keep their ages count as older
// than all others, which is wrong for a merge: the items that it adds are usually the source's newest.
func (a *applier) checkAge(ctx context.Context, l *Line) error {
	if l.Kind != api.KindItem || !bytes.Contains(l.Text, []byte(`"created"`)) {
		return nil
	}

	isOwned, isKnown := a.owned[l.Collection]
	if !isKnown { // An earlier run has claimed the collection.
		var err error
		isOwned, err = a.owns(ctx, l.Collection)
		if err != nil {
			return err
		}
		a.owned[l.Collection] = isOwned
	}
	if isOwned && a.syncs {
		return nil
	}

	return l.edit(func(c *api.Change) { c.Created = 0 })
}
