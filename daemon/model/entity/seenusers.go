package entity

import "encoding/binary"

// A collection's seen users are a set of short fingerprints, one for each user who has had a signal or a hard negative
// in it. The set has false positives but no false negatives, and it outlives histories. It only determines who can
// read a line in a change feed, so it is stored with the void records and is not part of the digest.
//
//	complete | 0d fe | collection u32 |                 -> empty; the set exists and has all of the collection's users
//	user     | 0d fe | collection u32 | fingerprint 4 | -> empty
const seenUsersTag = 0xfe

// UserFingerprint is a prefix of a user's hash.
type UserFingerprint [4]byte

// Fingerprint returns u's fingerprint.
func (u User) Fingerprint() UserFingerprint { return UserFingerprint(u[:]) }

// AppendSeenUsersKey appends the key that exists while c has a set of seen users. It is the prefix of the set's keys.
func AppendSeenUsersKey(b []byte, c CollectionID) []byte {
	return binary.BigEndian.AppendUint32(append(b, tableVoid, seenUsersTag), uint32(c))
}

// AppendSeenUserKey appends the key of a fingerprint in c's set of seen users.
func AppendSeenUserKey(b []byte, c CollectionID, user UserFingerprint) []byte {
	return append(AppendSeenUsersKey(b, c), user[:]...)
}

// SeenUsersBounds returns the half-open key range of c's set of seen users.
func SeenUsersBounds(c CollectionID) (lower, upper []byte) {
	last := AppendSeenUserKey(nil, c, UserFingerprint{0xff, 0xff, 0xff, 0xff})
	return AppendSeenUsersKey(nil, c), append(last, 0)
}
