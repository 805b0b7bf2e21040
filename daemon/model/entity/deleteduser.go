package entity

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// tableDeletedUser holds user tombstones. It requires the applied capability.
const tableDeletedUser = 0x2e

// DeletedUserKey returns the key of a user's tombstone.
func DeletedUserKey(user User) []byte { return append([]byte{tableDeletedUser}, user[:]...) }

// DeletedUserBounds returns the half-open key range of all user tombstones. lower is their common prefix.
func DeletedUserBounds() (lower, upper []byte) { return bounds(tableDeletedUser) }

// ParseDeletedUserKey extracts the user from a tombstone key. It returns false for any other key.
func ParseDeletedUserKey(key []byte) (User, bool) {
	if len(key) != 1+len(User{}) || key[0] != tableDeletedUser {
		return User{}, false
	}
	return User(key[1:]), true
}

// DeletedUser is a user's tombstone, which prevents older writes from resurrecting the user. It never
// expires, because a backup of any age can be restored.
type DeletedUser struct {
	// Salted reports that the key was hashed with the cluster's salt rather than the zero Salt. A deletion
	// does not create a salt, because a cluster that has one can no longer import another cluster's
	// interactions.
	Salted    bool
	Deletions []Deletion
}

// Deletion records when a user was last deleted from a collection.
type Deletion struct {
	// Collection is a name rather than an id, so that the deletion still applies after a restore. Empty means
	// all collections.
	Collection string
	Stamp      ident.Stamp
	// Private hides a deletion from all collections from limited API keys. The collections that may have had the user
	// have deletions of their own beside it. It requires the dated capability.
	Private bool
}

// implies reports whether d makes other redundant.
func (d Deletion) implies(other Deletion) bool {
	covers := d.Collection == "" || d.Collection == other.Collection
	asVisible := !d.Private || other.Private
	return covers && asVisible && d.Stamp >= other.Stamp
}

// HoldsIn reports whether d applies to the collection c.
func (d Deletion) HoldsIn(c *Collection) bool {
	return d.Collection == "" || d.Collection == c.Name || d.Collection == c.Origin
}

// Add records d and drops any deletions that it makes redundant.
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

// TombstoneHashes returns the hashes under which user id's tombstone may be stored in a cluster with salt s.
func (s Salt) TombstoneHashes(id string) []User { return []User{s.User(id), Salt{}.User(id)} }

// The record of a user's tombstone.
//
//	| version u8 | salted u8 | deletion … |
//	deletion | collection text | stamp u64 | private u8, since version 2 |
//
// Version 2 is only used if a deletion is private.
const (
	deletedUserVersion = 1
	deletedUserPrivate = 2
)

func (u DeletedUser) version() byte {
	if slices.ContainsFunc(u.Deletions, func(d Deletion) bool { return d.Private }) {
		return deletedUserPrivate
	}
	return deletedUserVersion
}

// Encode returns u's stored representation.
func (u DeletedUser) Encode() []byte {
	version := u.version()
	b := fields.AppendBool([]byte{version}, u.Salted)
	for _, d := range u.Deletions {
		b = appendText(b, d.Collection)
		b = binary.LittleEndian.AppendUint64(b, uint64(d.Stamp))
		if version == deletedUserPrivate {
			b = fields.AppendBool(b, d.Private)
		}
	}
	return b
}

// DecodeDeletedUser decodes the output of Encode. The result does not alias b. Errors are of type
// *FormatError.
func DecodeDeletedUser(b []byte) (DeletedUser, error) {
	d := fields.MakeReader(b)
	version := d.Version(deletedUserVersion, deletedUserPrivate)
	u := DeletedUser{Salted: d.Bool()}
	for d.Len() > 0 && d.Err() == nil {
		deletion := Deletion{Collection: d.Text(), Stamp: ident.Stamp(d.U64())}
		if version == deletedUserPrivate {
			deletion.Private = d.Bool()
		}
		u.Deletions = append(u.Deletions, deletion)
	}

	if d.Err() == nil && version != u.version() {
		d.Failf("version %d without a private deletion", version)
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
