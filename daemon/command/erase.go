package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const eraseVersion = 1

// Erase repeats user deletions that a restore or a recovery would otherwise undo. It knows the users only by their
// hashes. Each deletion leaves its tombstone, and removes the user's rows up to its time.
//
//	erase | 9 u8 | 1 u8 | last write u64 | entity.Erasures |
type Erase struct {
	Users entity.Erasures
	// LastWrite is the stamp of the last write that the data includes. A later deletion removes all of the user's rows,
	// even a signal whose client dated it slightly ahead.
	LastWrite ident.Stamp
}

// EncodeErase returns the payload of a KindErase entry.
func EncodeErase(e Erase) []byte {
	b := binary.LittleEndian.AppendUint64([]byte{byte(KindErase), eraseVersion}, uint64(e.LastWrite))
	return append(b, e.Users.Encode()...)
}

func (d *decoder) erase() *Erase {
	lastWrite := ident.Stamp(d.U64())
	users, err := entity.DecodeErasures(d.Rest())
	if err != nil {
		d.Fail(err)
	}
	return &Erase{Users: users, LastWrite: lastWrite}
}

// EarliestDeletion reports whether an entry requests the deletion of a user. The request may have been refused or
// repeated, so only the state knows its outcome. No tombstone that the entry leaves is dated before the returned stamp.
func EarliestDeletion(payload []byte) (earliest ident.Stamp, requested bool) {
	entry, err := Decode(payload)
	if err != nil || entry.Kind == KindErase {
		return 0, true // An entry from a later release may delete anyone.
	}

	// A repeated request is dated by the first use of its idempotency key.
	earliest = ident.MakeStamp(max(entry.Stamp.Millis()-entity.KeyLifetime.Milliseconds(), 0))
	for records, ok := entry.Writes.Next(); ok; records, ok = entry.Writes.Next() {
		for records.Next() {
			if stamp, deletes := records.deletionStamp(entry.Stamp); deletes {
				earliest = min(earliest, stamp)
				requested = true
			}
		}
	}
	return earliest, requested
}

// deletionStamp returns the time of the deletion that the current record requests, or false if it is another kind of
// record. now is the stamp of its entry.
func (r *Records) deletionStamp(now ident.Stamp) (ident.Stamp, bool) {
	switch r.Kind() {
	case RecordDeleteUser, RecordTimedDeleteUser, RecordDatedDeleteUser:
		if at := r.DeleteUser().At; at != 0 {
			return ident.MakeStamp(max(at, 0)), true
		}
		return now, true
	case RecordBuryUser:
		return now, true
	case RecordPurgeHistory:
		return r.PurgeHistory().Stamp, true
	case RecordApplied:
		deleted, is := r.Carried().Fact.(DeletedUser)
		return deleted.Stamp, is
	default:
		return 0, false
	}
}
