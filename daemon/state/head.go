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

// head is an immutable version of the store: in-memory layers on top of Pebble's contents at the last
// checkpoint.
type head struct {
	layers layer.Stack // the active layer and the one being flushed, if they exist
	base   *base
	moment
}

// moment identifies the content of a store.
type moment struct {
	position Position
	revision uint64 // see View.Revision
}

// heads holds the newest head, and tracks which older ones still have readers.
type heads struct {
	mu   sync.Mutex
	now  *head
	open list.List // one *head per view that has layers, oldest first

	earlier []*base // older bases that still have readers
}

// acquire takes a reference to the newest head, and returns it with its element in h.open. If layers is
// false, the head contains only the base and the element is nil.
func (h *heads) acquire(layers bool) (*head, *list.Element) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now.base.users++
	if !layers {
		return &head{base: h.now.base, moment: h.now.base.moment}, nil
	}
	return h.now, h.open.PushBack(h.now)
}

// release drops a reference to b, and closes b if it was the last. open may be nil.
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

// oldest returns the oldest version of the given head's top layer that any open view still reads. The head
// must be open.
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

// publish makes a commit visible to new views.
func (h *heads) publish(v layer.Version, m moment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	below := h.now.layers
	if len(below) > 0 && below[0].SameLayer(v) {
		below = below[1:]
	}
	h.now = &head{layers: append(layer.Stack{v}, below...), base: h.now.base, moment: m}
}

// rebase replaces both the base and the flushed layer, written, with the new Pebble snapshot now, which is at
// m.
func (h *heads) rebase(now source, written layer.Version, m moment) error {
	next := &base{source: now, moment: m, users: 1}
	h.mu.Lock()
	was := h.now
	h.now = &head{layers: slices.DeleteFunc(slices.Clone(was.layers), written.SameLayer), base: next, moment: was.moment}
	h.earlier = append(h.earlier, was.base)
	h.mu.Unlock()
	return h.release(was.base, nil)
}

// beginHeads creates the first head from Pebble's contents. Its position is zero if positionKey does not
// exist. The caller must call heads.close, even after an error.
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

// positionIn returns the position stored under key in db, and whether there is one.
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
