package selection

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/state"
)

// hiddenItems looks up the items that a user has hidden. The zero value hides nothing.
type hiddenItems struct {
	view    *state.View
	prefix  []byte // key prefix of the user's hard negatives; empty if none are stored
	pending map[string]entity.HardNeg
}

// hiddenBy returns the items hidden by user, which may be empty. Most users hide nothing, which costs a
// single lookup.
func hiddenBy(items corpus.Items, user string, pending map[string]entity.HardNeg) (h hiddenItems, err error) {
	h = hiddenItems{view: items.View, pending: pending}
	if user == "" {
		return h, nil
	}

	prefix := entity.AppendHardNegPrefix(nil, items.Schema.ID, user)
	it := items.View.Iter(entity.HardNegBounds(prefix))
	defer closing.Into(&err, it)
	if it.First() {
		h.prefix = prefix
	}
	return h, nil
}

func (h hiddenItems) isEmpty() bool { return len(h.prefix) == 0 && len(h.pending) == 0 }

func (h hiddenItems) has(id string) (bool, error) {
	pending, isPending := h.pending[id]
	if len(h.prefix) == 0 {
		return pending.Hidden, nil
	}
	record, isStored, err := h.view.Get(append(slices.Clip(h.prefix), id...))
	if err != nil || !isStored {
		return pending.Hidden, err
	}

	stored, err := entity.DecodeHardNeg(record)
	if isPending {
		stored = stored.Merge(pending)
	}
	return stored.Hidden, err
}

// all returns the ids of the hidden items, in no order.
func (h hiddenItems) all() (ids []string, err error) {
	for id := range h.pending {
		hidden, err := h.has(id)
		if err != nil {
			return nil, err
		}
		if hidden {
			ids = append(ids, id)
		}
	}
	if len(h.prefix) == 0 {
		return ids, nil
	}

	lower, upper := entity.HardNegBounds(h.prefix)
	err = h.view.Scan(lower, upper, func(key, record []byte) error {
		id := string(key[len(h.prefix):])
		if _, isPending := h.pending[id]; isPending {
			return nil
		}
		stored, err := entity.DecodeHardNeg(record)
		if stored.Hidden {
			ids = append(ids, id)
		}
		return err
	})
	return ids, err
}
