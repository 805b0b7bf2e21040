package follow

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// erasureCursor is how far the follower has kept the store's user tombstones up to date.
type erasureCursor struct {
	stored  uint64          // the erasure files cover the log up to this index
	checked uint64          // the entries between stored and this index request no deletion
	last    entity.Erasures // the cluster's previous response, all of which is in the store
}

// keepErasures stores the tombstones that a segment's entries have left. It runs before the segment is stored, so that
// a restore does not have to replay the log to find them.
func (f *follower) keepErasures(ctx context.Context, s archive.Segment, file []byte) error {
	cursor := &f.view.erasures
	if s.Last <= cursor.checked {
		return nil
	}

	// After a gap, or after a follower that kept no tombstones, only a complete set will do.
	var after uint64
	var since ident.Stamp
	if cursor.stored > 0 && s.After <= cursor.checked {
		var requested bool
		since, requested = earliestDeletion(s, file, cursor.checked)
		if !requested {
			cursor.checked = s.Last
			return nil
		}
		after = cursor.stored
	}

	found, err := f.Cluster.Erasures(ctx, since)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the tombstones of deleted users: %w", err)
	}
	if found.History != s.History {
		return nil // The next round notices the new history.
	}

	all, err := entity.DecodeErasures(found.Users)
	if err != nil {
		return err
	}

	// A complete set covers the log up to the response. A partial one may lack what later entries copied in from the past.
	covers := archive.Segment{History: s.History, Last: found.Index, Until: found.Until}
	fresh := all
	if after > 0 {
		covers.After = after
		covers.Last = s.Last
		fresh = all.Without(cursor.last)
	}
	if err := archive.PutErasures(ctx, f.Store, covers, fresh); err != nil {
		return err
	}

	*cursor = erasureCursor{stored: covers.Last, checked: covers.Last, last: all}
	return nil
}

// earliestDeletion is archive.EarliestDeletion for the entries of a segment that follow index after.
func earliestDeletion(s archive.Segment, file []byte, after uint64) (earliest ident.Stamp, requested bool) {
	var unchecked []archive.Entry
	err := archive.Entries{After: s.After, Last: s.Last}.Read(bytes.NewReader(file), func(entries []archive.Entry) error {
		for _, e := range entries {
			if e.Index > after {
				unchecked = append(unchecked, e)
			}
		}
		return nil
	})
	if err != nil {
		return 0, true
	}
	return archive.EarliestDeletion(unchecked)
}

// reload returns the cursor that fits the store's erasure files. Another process may have added some, or emptied the store.
func (c erasureCursor) reload(ctx context.Context, s backup.Store, history string) (erasureCursor, error) {
	files, err := archive.ListErasures(ctx, s)
	if err != nil {
		return c, err
	}

	stored, _ := archive.Covered(files, history, 0)
	if stored < c.stored {
		c = erasureCursor{}
	}
	c.stored = stored
	c.checked = max(c.checked, stored)
	return c, nil
}

// SaveErasures stores a complete set of a cluster's tombstones.
func SaveErasures(ctx context.Context, to backup.Store, found api.Erasures) error {
	all, err := entity.DecodeErasures(found.Users)
	if err != nil {
		return err
	}
	return archive.PutErasures(ctx, to, archive.Segment{History: found.History, Last: found.Index, Until: found.Until}, all)
}
