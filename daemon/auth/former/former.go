// Package former reads and writes the key file lines that preserve an API key's previous secret after a
// rotation.
//
// The secret is part of an idempotency key's hash, so a member needs the previous secret to recognize a write
// that a client retries with the new one. It is kept in the key file because every member has that file after
// a restart or a join.
//
//	#former-secret until=2027-01-04T08:30:00Z SEALED
//
// Older releases treat the line as a comment. It has three fields, like a key line, for the sake of scripts
// that split every line. SEALED is unpadded base64url:
//
//	| successor id 8 | nonce 12 | previous secret, encrypted with AES-256-GCM | tag 16 |
//
// The id and the encryption key are derived from the new secret, called the successor. The line therefore
// reveals nothing on its own, cannot be edited back into a valid key, and has no effect once its API key is
// revoked.
package former

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zeebo/blake3"
)

// Lifetime is how long a previous secret is needed. It is twice the maximum lifetime of an idempotency key,
// because a retry can renew a receipt created with the previous secret, and a member may receive the new key
// file late.
const Lifetime = 48 * time.Hour

// MaxPerKey is the maximum number of previous secrets that a member uses per API key. Each adds 32 bytes to a
// write for every idempotency key, and the largest outbox operation must still fit in a frame.
const MaxPerKey = 8

const (
	marker = "#former-secret"

	idBytes  = 8
	keyBytes = 32
)

// ErrForm reports a malformed #former-secret line. It does not quote the line.
var ErrForm = errors.New("expected " + marker + " until=TIME TEXT on a line of its own, as \"tidalctl keys former\" prints it")

// ID identifies a successor, so that a reader need not try every secret on every line.
type ID [idBytes]byte

// Secret is a replaced secret, sealed under its successor.
type Secret struct {
	// Until is the time from which members ignore the secret.
	Until time.Time
	// Successor identifies the secret that opens this one.
	Successor ID

	sealed []byte
}

// derive returns successor's id and the key that encrypts its previous secrets.
func derive(successor string) (id ID, key []byte) {
	material := make([]byte, idBytes+keyBytes)
	blake3.DeriveKey("tidal former secret 1", []byte(successor), material)
	return ID(material[:idBytes]), material[idBytes:]
}

// IDOf returns the Successor id of any Secret sealed under successor.
func IDOf(successor string) ID {
	id, _ := derive(successor)
	return id
}

func newCipher(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // The key has a valid length.
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // AES has the block size that GCM needs.
	}
	return gcm
}

// Seal encrypts secret under successor, which replaces it at now.
func Seal(secret, successor string, now time.Time) Secret {
	id, key := derive(successor)
	return Secret{
		Until:     now.Add(Lifetime).UTC().Truncate(time.Second),
		Successor: id,
		sealed:    newCipher(key).Seal(nil, nil, []byte(secret), nil),
	}
}

// Open returns the replaced secret, or false if s is damaged or was not sealed under successor.
func (s Secret) Open(successor string) (string, bool) {
	_, key := derive(successor)
	secret, err := newCipher(key).Open(nil, nil, s.sealed, nil)
	return string(secret), err == nil
}

// Fingerprint identifies the line of s. Sealing is random, so the fingerprint says nothing about either secret.
func (s Secret) Fingerprint() string {
	sum := blake3.Sum256([]byte(s.Line()))
	return hex.EncodeToString(sum[:8])
}

// Line returns s as a line of a key file, without a line feed.
func (s Secret) Line() string {
	text := base64.RawURLEncoding.EncodeToString(append(s.Successor[:], s.sealed...))
	return fmt.Sprintf("%s until=%s %s", marker, s.Until.Format(time.RFC3339), text)
}

// IsLine reports whether line is meant to be a #former-secret line, even if it was appended to a comment
// without a line feed.
func IsLine(line string) bool {
	return strings.HasPrefix(strings.TrimSpace(line), marker) || strings.Contains(line, marker+" until=")
}

// Parse is the inverse of Secret.Line. It returns ErrForm if line is malformed.
func Parse(line string) (Secret, error) {
	fields := strings.Fields(line)
	if len(fields) != 3 || fields[0] != marker {
		return Secret{}, ErrForm
	}

	until, err := time.Parse("until="+time.RFC3339, fields[1])
	if err != nil {
		return Secret{}, ErrForm
	}

	content, err := base64.RawURLEncoding.DecodeString(fields[2])
	if err != nil || len(content) <= idBytes {
		return Secret{}, ErrForm
	}
	return Secret{Until: until, Successor: ID(content[:idBytes]), sealed: content[idBytes:]}, nil
}
