package change

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// A user's history record is sent as one row per interaction or repeat, so that lines stay short and each belongs to a single
// shard. A row's Position.Row is the record's key plus a counter, or plus afterUser for the last row. The
// record may have been reordered by the time that a consumer resumes within it, so it is resent from the
// start, which is harmless. The counter keeps increasing.
const (
	counterBytes = 4
	afterUser    = "\xff"
)

// withinUser splits a Position.Row that points into a user's record. ok is false for any other row.
func withinUser(row string) (key []byte, counter uint32, ok bool) {
	if len(row) != entity.InteractionsKeyBytes+counterBytes {
		return nil, 0, false
	}
	key = []byte(row[:entity.InteractionsKeyBytes])
	_, _, ok = entity.ParseInteractionsKey(key)
	return key, binary.BigEndian.Uint32([]byte(row[len(key):])), ok
}

func (p Pair) appendInteractions(rows []*Line, at Position, c entity.Collection, generation uint32, salt entity.Salt, filters []Filter) ([]*Line, Position) {
	var counter uint32
	if key, n, ok := withinUser(at.Row); ok && slices.Equal(key, p.Key) {
		counter = n
	}
	began := c.GenerationBegin(generation)
	row := interaction(c.Name, "", salt, entity.InteractionsUser(p.Key), began)
	row.AsOf = p.AsOf
	end := at
	end.Row = string(p.Key) + afterUser
	for i, item := range p.Items {
		row.Item = item
		if !Matches(&row, filters...) {
			continue
		}
		if i < len(p.Details) {
			p.Details[i].describe(&row)
			// The receiving cluster's generations may have a different length or start time.
			row.At = new(time.UnixMilli(max(began, p.Details[i].At)).UTC())
		}
		counter++
		at.Row = string(binary.BigEndian.AppendUint32(slices.Clip(p.Key), counter))
		if i == len(p.Items)-1 {
			at = end
		}
		rows = append(rows, MakeLine(row, at))
	}
	return rows, end
}

// interaction returns an interaction line. at is in Unix milliseconds.
func interaction(collection, item string, salt entity.Salt, user entity.User, at int64) api.Change {
	return api.Change{
		At: new(time.UnixMilli(at).UTC()), Kind: api.KindInteraction, Collection: collection, Item: item,
		UserHash: hex.EncodeToString(user[:]), Salt: hex.EncodeToString(salt[:]),
	}
}

// interactionOf returns the line for a signal that updated its user's history but was not counted.
func interactionOf(signal api.Change, salt entity.Salt) api.Change {
	c := interaction(signal.Collection, signal.Item, salt, salt.User(signal.User), signal.At.UnixMilli())
	c.TS = signal.At
	c.Signal = signal.Signal
	return c
}

// hashes reports whether c is an interaction whose user hash matches user.
func hashes(c *api.Change, user string) bool {
	salt, err := hex.DecodeString(c.Salt)
	if err != nil || len(salt) != len(entity.Salt{}) {
		return false
	}
	hash := entity.Salt(salt).User(user)
	return hex.EncodeToString(hash[:]) == c.UserHash
}

// Detail is the time and the meaning of an interaction.
type Detail struct {
	At      int64          `json:"at"` // Unix milliseconds, or 0 if unknown
	Meaning entity.Meaning `json:"meaning,omitempty"`
}

// detailBytes is the approximate wire size of a Detail.
const detailBytes = 24

func (d Detail) describe(c *api.Change) {
	if d.At != 0 {
		c.TS, c.Means = new(time.UnixMilli(d.At).UTC()), d.Meaning.Name()
	}
}

// itemsIn returns the ids of the items in a user's history record, skipping deleted items. The repeats come
// first and then the interactions, each oldest first. A receiver that stores them all ends up with the same counts.
func itemsIn(get func(key []byte) ([]byte, bool, error), c entity.CollectionID, record []byte) (ids []string, details []Detail, err error) {
	interactions, repeats, err := entity.ReadWithRepeats(record)
	if err != nil {
		return nil, nil, err
	}

	for _, x := range slices.AppendSeq(slices.Collect(interactions.All()), repeats.All()) {
		id, ok, err := entity.HistoryItemID(get, c, x.Item)
		if err != nil {
			return nil, nil, err
		}
		if !ok {
			continue
		}
		ids = append(ids, string(id))
		if x.At != 0 {
			details = append(details, Detail{x.At, x.Meaning})
		}
	}
	slices.Reverse(ids)
	slices.Reverse(details)
	return ids, details, nil
}

// itemIDs reads the ids of items through one iterator, which is several times faster than View.Get.
type itemIDs struct {
	view *state.View
	it   *state.Iter // nil until the first read, because most pages have no histories
}

func (i *itemIDs) get(key []byte) (value []byte, ok bool, err error) {
	if i.it == nil {
		i.it = i.view.Iter(nil, nil)
	}
	return i.it.Get(key)
}

func (i *itemIDs) close() error {
	if i.it == nil {
		return nil
	}
	return i.it.Close()
}
