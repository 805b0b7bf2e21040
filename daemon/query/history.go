package query

import (
	"bytes"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// HistoryRequest asks for what a collection stores about a user. Members exchange it and History as JSON.
type HistoryRequest struct {
	User string `json:"user"`
	// After and Limit select the hidden items, whose number has no bound: the first Limit whose ids sort after After.
	After string `json:"after"`
	Limit int    `json:"limit"`
}

// History holds one store's data about a user.
type History struct {
	Interactions []Interaction `json:"interactions"` // one per item, unordered
	Hidden       []Hidden      `json:"hidden"`       // ascending by item
}

// Interaction is the signal that is in effect for a user and an item.
type Interaction struct {
	Item    string         `json:"item"`
	At      int64          `json:"at"` // Unix milliseconds, or 0 if unknown
	Meaning entity.Meaning `json:"meaning"`
	// Count is the number of days on which the user showed interest in the item.
	Count int `json:"count,omitempty"`
}

// Hidden is an item that a user hides.
type Hidden struct {
	Item string `json:"item"`
	At   int64  `json:"at"` // Unix milliseconds
}

// HistoryOf reads a user's history from a view that contains c's items. It omits interactions with deleted
// items, but includes those with items that do not exist yet.
func HistoryOf(view *state.View, c entity.Collection, r HistoryRequest) (h History, err error) {
	if !c.NoInteractions {
		h.Interactions, err = interactionsOf(view, c.ID, r.User)
		if err != nil {
			return h, fmt.Errorf("read the interactions of a user: %w", err)
		}
	}
	h.Hidden, err = hiddenAfter(view, c.ID, r)
	if err != nil {
		return h, fmt.Errorf("read the hidden items of a user: %w", err)
	}
	return h, nil
}

func interactionsOf(view *state.View, c entity.CollectionID, user string) (all []Interaction, err error) {
	record, ok, err := view.Get(entity.GenerationsKey(c))
	if err != nil || !ok {
		return nil, err
	}
	generations, err := entity.DecodeGenerations(record)
	if err != nil {
		return nil, err
	}
	record, ok, err = view.Get(entity.SaltKey())
	if err != nil || !ok {
		return nil, err
	}
	salt, err := entity.DecodeSalt(record)
	if err != nil {
		return nil, err
	}

	var records [][]byte
	for _, generation := range generations.Stored() {
		record, ok, err := view.Get(entity.AppendInteractionsKey(nil, c, generation, salt.User(user)))
		if err != nil {
			return nil, err
		}
		if ok {
			records = append(records, bytes.Clone(record))
		}
	}
	return interactionsIn(view, c, records)
}

// interactionsIn returns the effective interactions in a user's records, which are ordered newest generation first.
func interactionsIn(view *state.View, c entity.CollectionID, records [][]byte) (all []Interaction, err error) {
	interests, err := entity.ReadInterests(records...)
	if err != nil {
		return nil, err
	}

	places := map[string]int{}
	for _, record := range records {
		stored, err := entity.ReadInteractions(record)
		if err != nil {
			return nil, err
		}
		for ; !stored.Empty(); stored = stored.Rest() {
			x := stored.First()
			id, exists, err := entity.HistoryItemID(view.Get, c, x.Item)
			if err != nil {
				return nil, err
			}
			if !exists {
				continue
			}
			next := Interaction{Item: string(id), At: x.At, Meaning: x.Meaning, Count: len(interests.In(x.Item))}
			if i, known := places[next.Item]; !known {
				places[next.Item], all = len(all), append(all, next)
			} else if next.outweighs(all[i]) {
				all[i] = next
			}
		}
	}
	return all, nil
}

// outweighs reports whether x takes precedence over later, an interaction with the same item in a later
// generation. Feeds use the same rule.
func (x Interaction) outweighs(later Interaction) bool {
	if (x.Meaning == entity.Seen) != (later.Meaning == entity.Seen) {
		return later.Meaning == entity.Seen
	}
	return x.At > later.At
}

func hiddenAfter(view *state.View, c entity.CollectionID, r HistoryRequest) (all []Hidden, err error) {
	prefix := entity.AppendHardNegPrefix(nil, c, r.User)
	_, upper := entity.DataHardNeg.Bounds(c)
	it := view.Iter(entity.AppendHardNegKey(nil, c, r.User, r.After+"\x00"), upper)
	defer closing.Into(&err, it)
	for ok := it.First(); ok && len(all) < r.Limit && bytes.HasPrefix(it.Key(), prefix); ok = it.Next() {
		h, err := entity.DecodeHardNeg(it.Value())
		if err != nil {
			return nil, err
		}
		if h.Hidden {
			all = append(all, Hidden{Item: string(it.Key()[len(prefix):]), At: h.Stamp.Millis()})
		}
	}
	return all, it.Error()
}
