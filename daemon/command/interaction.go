package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Interaction adds an item to a user's history as the newest entry, like a signal, but without affecting any
// totals. It is copied from another cluster, which only stores a hash of the user id. A cluster that has no
// salt yet adopts Salt, so that the user's id hashes to the same record. A cluster with a different salt
// rejects the record.
type Interaction struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	Salt       entity.Salt
	User       entity.User
	At         int64 // Unix milliseconds, which determine the generation; 0 means the entry's stamp

	// Observed is the signal's time, as returned by ObservedAt. If it is set, the item is ordered by this
	// time in the user's history, and the record requires the "finding" capability. If it is 0, the time is
	// unknown and the fields below are not stored.
	Observed int64
	Meaning  entity.Meaning
	Type     string // the signal type, if known; its meaning then overrides Meaning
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
