package state

import (
	"container/list"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/tidaldb/tidal/daemon/state/layer"
)

// head is the store at one moment: layers in memory above what Pebble had at the last checkpoint. It never changes.
type head struct {
	layers layer.Stack // the one that gets commits, and the one that is on its way to Pebble, as far as they exist
	base   *base
	moment
}

// moment identifies the content of a store.
type moment struct {
	position Position
	revision uint64 // see View.Revision
}

// heads has the newest head, and knows which earlier ones are still read.
type heads struct {
	mu   sync.Mutex
	now  *head
	open list.List // of *head, one for each view with layers, the oldest one first

	earlier []*base // those before the base of now that are still read
}

// acquire returns the newest head or, without layers, its base. The element is nil then.
func (h *heads) acquire(layers bool) (*head, *list.Element) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now.base.users++
	if !layers {
		return &head{base: h.now.base, moment: h.now.base.moment}, nil
	}
	return h.now, h.open.PushBack(h.now)
}

// release ends a use of a base. open may be nil.
func (h *heads) release(b *base, open *list.Element) error {
	h.mu.Lock()
	if open != nil {
		h.open.Remove(open)
	}
	b.users--
	unused := b.users == 0
	if unused {
		h.earlier = slices.DeleteFunc(h.earlier, func(other *base) bool { return other == b })
	}
	h.mu.Unlock()
	if unused {
		return b.close()
	}
	return nil
}

// oldest returns the oldest version that anybody reads of the newest layer of a head that is open.
func (h *heads) oldest(of *head) layer.Stack {
	if len(of.layers) == 0 {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for e := h.open.Front(); ; e = e.Next() {
		if layers := e.Value.(*head).layers; len(layers) > 0 && layers[0].SameLayer(of.layers[0]) {
			return layers[:1]
		}
	}
}

// publish shows a commit to new views.
func (h *heads) publish(v layer.Version, m moment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	below := h.now.layers
	if len(below) > 0 && below[0].SameLayer(v) {
		below = below[1:]
	}
	h.now = &head{layers: append(layer.Stack{v}, below...), base: h.now.base, moment: m}
}

// rebase puts a new snapshot of Pebble in the place of the base and of the layer that Pebble has got since, which ends at m.
func (h *heads) rebase(now source, written layer.Version, m moment) error {
	next := &base{source: now, moment: m, users: 1}
	h.mu.Lock()
	was := h.now
	h.now = &head{layers: slices.DeleteFunc(slices.Clone(was.layers), written.SameLayer), base: next, moment: was.moment}
	h.earlier = append(h.earlier, was.base)
	h.mu.Unlock()
	return h.release(was.base, nil)
}

// beginHeads makes the content of Pebble the first head. Its position is zero if Pebble has none under positionKey. heads.close must
// follow, also after an error.
func (s *Store) beginHeads() (err error) {
	db := pebbleOf(s)
	b := &base{source: snapshotOf(db), users: 1}
	b.position, _, err = positionIn(db, positionKey)
	b.revision = b.position.Applied.Index
	s.heads.now = &head{base: b, moment: b.moment}
	return err
}

// close releases the base, if there is one. REQUIRES: no view is open, and no checkpoint runs.
func (h *heads) close() error {
	if h.now == nil {
		return nil
	}
	b := h.now.base
	h.now = nil
	return h.release(b, nil)
}

// positionIn returns the position that db has under a key, and whether there is one.
func positionIn(db *pebble.DB, key []byte) (Position, bool, error) {
	value, closer, err := get(db, key)
	if closer == nil {
		return Position{}, false, err
	}
	pos, err := DecodePosition(value)
	if err := errors.Join(err, closer.Close()); err != nil {
		return Position{}, false, fmt.Errorf("read the position: %w", err)
	}
	return pos, true, nil
}
