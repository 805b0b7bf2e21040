package transfer

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// findCursor returns the collection that stores the input's cursor in c, and the cursor if there is one.
//
// That is normally the default collection, which always exists. An API key that may not use it keeps the
// cursor in the input's first collection instead.
func (c *Cluster) findCursor(ctx context.Context, in Input) (home string, stored api.Source, err error) {
	names := in.Collections()
	stored, err = c.storedSource(ctx, api.DefaultCollection, in.name)
	if !client.HasCode(err, api.CodeNotAllowed) || len(names) == 0 {
		return api.DefaultCollection, stored, err
	}

	// A source cluster may have gained collections since the first run, so look in all of them.
	for _, name := range names {
		stored, err = c.storedSource(ctx, name, in.name)
		if client.HasCode(err, api.CodeUnknownCollection) {
			continue
		}
		if err != nil || stored.Lines > 0 {
			return name, stored, err
		}
	}
	return names[0], api.Source{}, nil
}

// createCursorHome creates the collection that stores the cursor, if it is missing. It uses the input's
// settings, because some of them cannot be changed later.
func (a *applier) createCursorHome(ctx context.Context) error {
	if a.cursorHome == api.DefaultCollection {
		return nil
	}
	if settings, err := a.target.settings(ctx, a.cursorHome); err != nil || settings != nil {
		return err
	}

	for l, err := range a.in.lines(ctx, "", targetState{}) {
		if err != nil {
			return err
		}
		if l.Kind != api.KindSchema || l.Collection != a.cursorHome {
			continue
		}

		var declaration struct{ Schema api.Schema }
		if err := json.Unmarshal(l.Text, &declaration); err != nil {
			return fmt.Errorf("read the settings of %q: %w", l.Collection, err)
		}
		return a.declare(ctx, l.Collection, declaration.Schema)
	}
	return &UnknownCollectionError{Name: a.cursorHome}
}
