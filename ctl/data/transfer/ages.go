package transfer

import (
	"bytes"
	"context"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// An item that keeps its age counts as older than every item without one. A collection must therefore get the ages of all
// of an input's items or of none: otherwise the source's newest items, which a later run adds, would become the oldest.

// agesSource is the per-collection note that names the input whose items have kept their ages from the start.
const agesSource = "aged-by"

// claimAges records whether the items keep their ages, if the input is about to fill an empty collection.
func (a *applier) claimAges(ctx context.Context, collection string) error {
	least, err := a.target.committed(ctx)
	if err != nil {
		return err
	}
	isFilled, err := a.target.hasData(ctx, collection, least)
	if err != nil || isFilled {
		return err
	}

	a.keepsAges[collection] = a.syncs && a.in.ages
	name := ""
	if a.keepsAges[collection] {
		name = a.in.name
	}
	return load.SetNote(ctx, a.target.Client, a.target.note(collection, agesSource), name)
}

// checkAge removes the age from an item's line, unless its collection keeps them.
func (a *applier) checkAge(ctx context.Context, l *Line) error {
	if l.Kind != api.KindItem || !bytes.Contains(l.Text, []byte(`"created"`)) {
		return nil
	}

	keeps, isKnown := a.keepsAges[l.Collection]
	if !isKnown { // An earlier run has begun the collection, or it had data.
		name, err := load.Note(ctx, a.target.Client, a.target.note(l.Collection, agesSource))
		if err != nil && !client.HasCode(err, api.CodeUnknownCollection) {
			return err
		}
		keeps = name == a.in.name
		a.keepsAges[l.Collection] = keeps
	}

	if keeps {
		return nil
	}
	return l.edit(func(c *api.Change) { c.Created = 0 })
}
