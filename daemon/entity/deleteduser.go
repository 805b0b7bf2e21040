package entity

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/ident"
)

// tableDeletedUser holds user tombstones. It requires the applied capability.
const tableDeletedUser = 0x2e

// DeletedUserKey returns the key of a user's tombstone.
func DeletedUserKey(user User) []byte { return append([]byte{tableDeletedUser}, user[:]...) }

// DeletedUserBounds returns the half-open key range of all user tombstones. lower is their common prefix.
func DeletedUserBounds() (lower, upper []byte) { return bounds(tableDeletedUser) }

// ParseDeletedUserKey returns the user in the key of a tombstone, or false for any other key.
func ParseDeletedUserKey(key []byte) (User, bool) {
	if len(key) != 1+len(User{}) || key[0] != tableDeletedUser {
		return User{}, false
	}
	return User(key[1:]), true
}

// DeletedUser is the tombstone of a user, which keeps earlier writes from storing the user again. It never expires, because a
// backup of any age can be restored.
type DeletedUser struct {
	// Salted reports that the key was hashed with the cluster's salt rather than the zero Salt. A deletion
	// does not create a salt, because a cluster that has one can no longer import another cluster's
	// interactions.
	Salted    bool
	Deletions []Deletion
}

// Deletion is the last deletion of a user in a collection.
type Deletion struct {
	// Collection is a name and not an id, so that the deletion also holds for a restored collection. Empty means all collections.
	Collection string
	Stamp      ident.Stamp
}

// implies reports whether other adds nothing to d.
func (d Deletion) implies(other Deletion) bool {
	covers := d.Collection == "" || d.Collection == other.Collection
	return covers && d.Stamp >= other.Stamp
}

// HoldsIn reports whether d applies to the collection c.
func (d Deletion) HoldsIn(c *Collection) bool {
	return d.Collection == "" || d.Collection == c.Name || d.Collection == c.Origin
}

// Add records a deletion, and drops those that it implies.
func (u *DeletedUser) Add(d Deletion) {
	if slices.ContainsFunc(u.Deletions, func(have Deletion) bool { return have.implies(d) }) {
		return
	}
	d.Collection = strings.Clone(d.Collection)
	u.Deletions = append(slices.DeleteFunc(u.Deletions, d.implies), d)
}

// In returns the stamp of the last deletion that applies to c, or 0 if there is none.
func (u DeletedUser) In(c *Collection) (last ident.Stamp) {
	for _, d := range u.Deletions {
		if d.HoldsIn(c) {
			last = max(last, d.Stamp)
		}
	}
	return last
}

// TombstoneHashes returns the hashes under which a cluster with the salt s may have a tombstone of the user with this id.
func (s Salt) TombstoneHashes(id string) []User { return []User{s.User(id), Salt{}.User(id)} }

// The record of a user's tombstone.
//
//	| 1 u8 | salted u8 | deletion … |
//	deletion | collection text | stamp u64 |
const deletedUserVersion = 1

// Encode returns the record of u.
func (u DeletedUser) Encode() []byte {
	b := fields.AppendBool([]byte{deletedUserVersion}, u.Salted)
	for _, d := range u.Deletions {
		b = appendText(b, d.Collection)
		b = binary.LittleEndian.AppendUint64(b, uint64(d.Stamp))
	}
	return b
}

// DecodeDeletedUser reads what Encode wrote. It shares no memory with b. Other bytes give a *FormatError.
func DecodeDeletedUser(b []byte) (DeletedUser, error) {
	d := fields.MakeReader(b)
	d.Version(deletedUserVersion, deletedUserVersion)
	u := DeletedUser{Salted: d.Bool()}
	for d.Len() > 0 && d.Err() == nil {
		u.Deletions = append(u.Deletions, Deletion{Collection: d.Text(), Stamp: ident.Stamp(d.U64())})
	}
	return u, finish(&d, "deleted user")
}

// DeletedAt returns the stamp of the latest deletion of user id that applies to c, or 0 if there is none.
func DeletedAt(state Getter, c *Collection, id string) (last ident.Stamp, err error) {
	salt, err := lookUp(state, SaltKey(), DecodeSalt)
	if err != nil {
		return 0, err
	}
	for _, hash := range salt.TombstoneHashes(id) {
		tombstone, err := lookUp(state, DeletedUserKey(hash), DecodeDeletedUser)
		if err != nil {
			return 0, err
		}
		last = max(last, tombstone.In(c))
	}
	return last, nil
}
