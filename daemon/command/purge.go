package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Record kinds that require the "purge" capability.
const (
	RecordBuryUser     RecordKind = 29 // encoded like a RecordDeleteUser
	RecordPurgeHistory RecordKind = 30
)

// BuryUser is a DeleteUser for a collection that need not exist. If it is missing, the record only leaves a
// tombstone, which applies once the collection is restored.
//
//	bury_user 29 | collection | user |
type BuryUser struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	User       string
}

// PurgeHistory applies another cluster's deletion of a user whose id is unknown. It records a tombstone, and
// removes the user's interactions up to Stamp. Hard negatives are stored by user id, so they need a DeleteUser.
// Once the capability dated is active, it leaves the tombstone even if the collection is missing.
//
//	purge_history 30 | collection | salt 16 | user 16 | stamp u64 |
type PurgeHistory struct {
	Collection string      // empty is DefaultCollection; decoding always gives a name
	Salt       entity.Salt // the salt that User was hashed with
	User       entity.User
	Stamp      ident.Stamp // when the user was deleted
}

// Deletion returns the equivalent record for a collection that exists.
func (u BuryUser) Deletion() DeleteUser { return DeleteUser{Collection: u.Collection, User: u.User} }

// Tombstone returns the deletion that p records.
func (p PurgeHistory) Tombstone() DeletedUser {
	return DeletedUser{Salt: p.Salt, User: p.User, Stamp: p.Stamp}
}

func (u BuryUser) append(b []byte) []byte {
	b = appendCollection(append(b, byte(RecordBuryUser)), u.Collection)
	return appendText(b, u.User)
}

func (p PurgeHistory) append(b []byte) []byte {
	b = appendCollection(append(b, byte(RecordPurgeHistory)), p.Collection)
	b = append(b, p.Salt[:]...)
	b = append(b, p.User[:]...)
	return binary.LittleEndian.AppendUint64(b, uint64(p.Stamp))
}

// BuryUser returns the current record.
func (r *Records) BuryUser() BuryUser {
	r.unread = false
	return r.d.buryUser()
}

// PurgeHistory returns the current record.
func (r *Records) PurgeHistory() PurgeHistory {
	r.unread = false
	return r.d.purgeHistory()
}

func (d *decoder) buryUser() BuryUser { return BuryUser{Collection: d.collection(), User: d.Alias()} }

func (d *decoder) purgeHistory() PurgeHistory {
	return PurgeHistory{Collection: d.collection(), Salt: d.Array16(), User: d.Array16(), Stamp: ident.Stamp(d.U64())}
}
