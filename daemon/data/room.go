package data

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/copies"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/shard"
	"github.com/tidaldb/tidal/daemon/space"
	"github.com/tidaldb/tidal/daemon/state"
)

// The deletion of an item takes space before it frees any: the index notes the removal of each of its terms. So a write of a few
// kilobytes that deletes many large items can overflow a disk that is almost full, which is just when operators send one.

// disk returns the disk of this member as last measured.
func (d *Data) disk() space.Disk {
	if d.opts.Disk == nil {
		return space.Disk{}
	}
	return d.opts.Disk()
}

// Deletions adds up what the deletions of one write take. It reads nothing while the disk has room for any write.
type Deletions struct {
	d           *Data
	disk        space.Disk
	terms, most uint64 // bytes
}

// Deletions returns those of an empty write.
func (d *Data) Deletions() Deletions {
	disk := d.disk()
	return Deletions{d: d, disk: disk, most: disk.TermBytesAtOnce()}
}

// Add counts the records that delete items.
func (x *Deletions) Add(ctx context.Context, records command.Records) error {
	if x.disk.ItemsAtOnce() >= apply.EntryItems {
		return nil
	}
	var deleted []command.Delete
	for records.Next() {
		if records.Kind() == command.RecordDelete {
			deleted = append(deleted, records.Delete())
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	terms, err := x.d.termBytes(ctx, deleted)
	x.terms += terms
	return err
}

// Enough reports whether further deletions should go into another write.
func (x *Deletions) Enough() bool { return x.terms > x.most }

// checkDeletions refuses a write that deletes more terms than the disk has room for. Errors: *space.FullError, those of reads.
func (d *Data) checkDeletions(ctx context.Context, write []byte) error {
	x := d.Deletions()
	if err := x.Add(ctx, command.MakeRecords(write)); err != nil || !x.Enough() {
		return err
	}
	return x.disk.RefusesDeleting(x.terms)
}

// deletable returns how many of the first items one write should delete: at least one, if there is any.
func (d *Data) deletable(ctx context.Context, collection string, items []api.ListedItem) (int, error) {
	x := d.Deletions()
	var b command.Builder
	for n, item := range items {
		if x.Enough() {
			return n, nil
		}
		b.Add(command.Delete{Collection: collection, ID: item.ID})
		if err := x.Add(ctx, b.Last()); err != nil {
			return 0, err
		}
	}
	return len(items), nil
}

// termBytes returns the size of the terms that the items have on this member.
func (d *Data) termBytes(ctx context.Context, deleted []command.Delete) (terms uint64, err error) {
	r, err := d.opts.Replica()
	if err != nil {
		return 0, err
	}
	view := r.View()
	defer func() { err = errors.Join(err, view.Close()) }()
	placement, err := apply.Placement(view)
	if err != nil {
		return 0, err
	}
	for _, x := range deleted {
		c, err := query.Collection(view, x.Collection)
		if err != nil {
			continue // the state machine refuses a collection that does not exist
		}
		count := func(in *state.View) error {
			bytes, err := apply.TermBytes(in, c.ID, x.ID)
			terms += bytes
			return err
		}
		if !c.Sharded {
			err = count(view)
		} else if d.Shards.Copies != nil && placement.Version > 0 {
			err = d.Shards.Copies.Read(ctx, placement.Of(shard.SlotOf(x.Collection, x.ID)), 0, 0, count)
		}
		if _, elsewhere := errors.AsType[*copies.NoCopyError](err); err != nil && !elsewhere {
			return 0, err
		}
	}
	return terms, nil
}
