package api

import (
	"crypto/sha256"
	"encoding/hex"
)

// NoSalt is Collections.SaltFingerprint for a cluster that has no salt yet, and can therefore adopt another
// cluster's.
const NoSalt = "none"

// NoAdoptableSalt is Collections.SaltFingerprint for a cluster that has no salt yet, but cannot adopt another cluster's.
// It has deleted users whose ids it no longer has, so it could not recognize their histories.
const NoAdoptableSalt = "blocked"

// SaltFingerprint returns a value that identifies a salt without revealing it. salt is in hexadecimal, as in
// Change.Salt. An empty salt gives NoSalt.
func SaltFingerprint(salt string) string {
	if salt == "" {
		return NoSalt
	}
	sum := sha256.Sum256([]byte(salt))
	return hex.EncodeToString(sum[:16])
}
