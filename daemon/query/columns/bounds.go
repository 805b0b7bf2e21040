package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// bounds is a summary that holds a column's per-block minimum and maximum (its zone map). Versions share
// unchanged groups.
type bounds struct{ groups []*column.Group }

func (b *bounds) bytes() int { return len(b.groups) * (8 + 16*column.GroupBlocks) }

func (b *bounds) with(edits []edit) (*bounds, bool, error) {
	next := &bounds{slices.Clone(b.groups)}
	for _, e := range edits {
		if err := next.write(e.Write); err != nil {
			return nil, false, err
		}
	}
	return next, true, nil
}

func (b *bounds) write(w state.Write) error {
	at := int(entity.NumberIn(w.Key))
	for len(b.groups) <= at {
		b.groups = append(b.groups, &column.Group{})
	}

	group := &column.Group{}
	if w.Op == state.OpAppend {
		*group = *b.groups[at]
	}
	b.groups[at] = group
	return group.Widen(w.Value)
}

// Bounds returns the value range of a block. It reads the block only if it has spilled items and the result
// is not cached.
func (a *Attribute) Bounds(block uint32) column.Bounds {
	if a.spilledIn(block) != (column.Bits{}) {
		return column.Unbounded
	}
	return a.storedBounds(block)
}

// storedBounds returns the bounds of the cells in a block.
func (a *Attribute) storedBounds(block uint32) column.Bounds {
	if a.bounds == nil {
		a.readBounds()
	}
	if block >= a.c.stored {
		return column.Unbounded
	}
	if at := int(block / column.GroupBlocks); at < len(a.bounds.groups) {
		return a.bounds.groups[at][block%column.GroupBlocks]
	}
	return column.Bounds{}
}

func (a *Attribute) readBounds() {
	c := a.c
	if c.storedBlocks() > 0 {
		lower, upper := column.GroupKeys(c.schema.ID, a.source.Column)
		a.bounds = follow(c, keyRange{lower, upper, maxEdits}, "", func() (*bounds, error) {
			b := &bounds{}
			return b, c.view.Scan(lower, upper, func(key, value []byte) error { return b.write(state.Write{Key: key, Value: value}) })
		})
	}
	if a.bounds == nil {
		a.bounds = &bounds{}
	}
}
