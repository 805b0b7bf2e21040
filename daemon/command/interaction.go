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

	// Observed is the time of the signal, as ObservedAt returns it. With it, the item takes its place among those of the user by
	// that time, and the record needs the capability finding. 0: it is not known, and the fields below are not stored.
	Observed int64
	Meaning  entity.Meaning
	Type     string // of the signal, if it is known; its meaning then replaces Meaning
}

func (i Interaction) append(b []byte) []byte {
	kind := RecordInteraction
	if i.Observed != 0 {
		kind = RecordTimedInteraction
	}
	b = appendText(appendCollection(append(b, byte(kind)), i.Collection), i.Item)
	b = binary.AppendVarint(append(append(b, i.Salt[:]...), i.User[:]...), i.At)
	if kind == RecordInteraction {
		return b
	}
	return appendText(append(binary.AppendVarint(b, i.Observed), byte(i.Meaning)), i.Type)
}

// Interaction returns the current record.
func (r *Records) Interaction() Interaction {
	r.unread = false
	return r.d.interaction(r.kind)
}

func (d *decoder) interaction(kind RecordKind) Interaction {
	i := Interaction{Collection: d.collection(), Item: d.Alias(), Salt: d.Array16(), User: d.Array16(), At: d.Varint()}
	if kind == RecordTimedInteraction {
		i.Observed, i.Meaning, i.Type = d.Varint(), entity.Meaning(d.U8()), d.Alias()
		if i.Observed == 0 || i.Meaning > entity.Dislike {
			d.Failf("an interaction at %d with meaning %d", i.Observed, i.Meaning)
		}
	}
	return i
}
