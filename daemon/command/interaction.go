package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/entity"
)

// Interaction makes an item the newest one that a user has interacted with, as a signal does, but counts nothing. It comes from
// another cluster, which knows only the hash of the user. A cluster that has no salt yet takes over Salt, so that it finds the
// same record for the user's id; one with another salt refuses the record.
type Interaction struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	Salt       entity.Salt
	User       entity.User
	At         int64 // Unix time in milliseconds, which determines the generation; 0: the stamp of the entry
}

func (i Interaction) append(b []byte) []byte {
	b = appendText(appendCollection(append(b, byte(RecordInteraction)), i.Collection), i.Item)
	return binary.AppendVarint(append(append(b, i.Salt[:]...), i.User[:]...), i.At)
}

// Interaction returns the current record.
func (r *Records) Interaction() Interaction {
	r.unread = false
	return r.d.interaction()
}

func (d *decoder) interaction() Interaction {
	return Interaction{Collection: d.collection(), Item: d.Alias(), Salt: d.Array16(), User: d.Array16(), At: d.Varint()}
}
