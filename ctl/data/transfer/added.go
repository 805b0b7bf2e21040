package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// If the source's API key gains a collection, that collection appears in the middle of the log, with data that the
// copy has never seen. Its changes are skipped until the other collections are complete. It then gets a snapshot of its
// own, with the same stages as the others.

// targetState describes the target of an input's lines.
type targetState struct {
	// needsSalt is set if the target has no salt yet.
	needsSalt bool
	// received reports whether an earlier run has written a collection to the target. It is nil for an export, which
	// leaves out added collections.
	received func(ctx context.Context, collection string) (bool, error)
}

// errAdded interrupts following the log, so that an added collection can be sent.
var errAdded = errors.New("the source has a collection that the target has not received")

// inTarget reports whether the target has received the settings of a collection, and so needs its changes.
func (s *stream) inTarget(ctx context.Context, collection string) (bool, error) {
	if sent, known := s.sent[collection]; known || s.target.received == nil {
		return sent, nil
	}

	received, err := s.target.received(ctx, collection)
	if err == nil {
		s.sent[collection] = received
	}
	return received, err
}

// needs reports whether the target needs c, a change from the log.
func (s *stream) needs(ctx context.Context, c api.Change) (bool, error) {
	if !s.selects(c.Collection) || !s.at.begun(c.Collection) {
		return false, nil
	}

	// An interrupted run may have removed its notes about a collection without deleting it.
	inTarget, err := s.inTarget(ctx, c.Collection)
	if err != nil || inTarget || c.Kind == api.KindDeleteCollection {
		return err == nil, err
	}

	if c.Kind == api.KindSchema {
		return s.creates(ctx, c)
	}
	if _, listed := s.schemas[c.Collection]; !listed && s.target.received != nil {
		s.schemas[c.Collection] = api.Schema{} // Its snapshot begins with the real one.
	}
	return false, nil
}

// creates reports whether the schema change c creates its collection, so that the log has all of its data.
func (s *stream) creates(ctx context.Context, c api.Change) (bool, error) {
	if c.Collection == api.DefaultCollection {
		return false, nil
	}

	var all api.Collections
	err := s.retry(ctx, func() (err error) {
		all, _, err = s.Client.CurrentCollections(ctx)
		return err
	})
	existedBefore := slices.ContainsFunc(all.Collections, func(now api.CollectionSize) bool {
		return now.Name == c.Collection && now.CreatedIndex != 0 && now.CreatedIndex < indexOf(c.ID)
	})
	return err == nil && !existedBefore, err
}

// firstAdded returns the first of the source's collections that the target has not received, or an empty string. The
// cursor must be in stageLog.
func (s *stream) firstAdded(ctx context.Context) (string, error) {
	if s.target.received == nil {
		return "", nil
	}

	for _, name := range slices.Sorted(maps.Keys(s.schemas)) {
		if inTarget, err := s.inTarget(ctx, name); err != nil || !inTarget {
			return name, err
		}
	}
	return "", nil
}

// received implements targetState.received.
func (p *Plan) received(ctx context.Context, collection string) (bool, error) {
	switch {
	case !p.Resumes:
		return false, nil
	case !p.recordsIDs: // The earlier runs kept no record, and predate keys that are limited to collections.
		return true, nil
	}

	id, err := load.Note(ctx, p.target.Client, p.idNote(collection))
	if err != nil || id != "" {
		return err == nil, err
	}

	// The ids are stored with the cursor, and are lost if the source deletes that collection.
	f, err := p.target.filling(ctx, collection)
	if client.HasCode(err, api.CodeUnknownCollection) {
		return false, nil
	}
	return f.Input == p.in.name, err
}

// beginAdded prepares the target for the snapshot of an added collection. It returns a *ConflictError if the target has
// data of its own there.
func (a *applier) beginAdded(ctx context.Context, collection string) error {
	owned, err := a.owns(ctx, collection)
	if err != nil {
		return err
	}
	if !owned {
		return &ConflictError{ConflictData, fmt.Sprintf("the source's API key has gained the collection %q since this copy began, and the target "+
			"has other data in it; delete it there and rerun the command, or pass --again --merge", collection)}
	}

	a.whole = false
	if a.watch == nil {
		a.Note(fmt.Sprintf("the source's API key has gained the collection %q, which is copied now; %s", collection, withoutWatch))
	}
	return nil
}
