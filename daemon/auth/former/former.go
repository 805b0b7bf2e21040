// Package former writes and reads the lines of a key file that keep a replaced secret of an API key.
//
// The secret is part of the hash of an idempotency key. So a member needs the replaced secret to recognize a write that a client
// repeats with the new one, and the key file is what every member has after a restart or a join.
//
//	#former-secret until=2027-01-04T08:30:00Z SEALED
//
// The line is a comment for releases that do not know it, and has three fields like a key, for scripts that split every line.
// SEALED is in unpadded base64url:
//
//	| id of the successor 8 | nonce 12 | the former secret, under AES-256-GCM | tag 16 |
//
// The id and the cipher's key are derived from the secret that took over, the successor. Thus the line reveals nothing by itself,
// cannot be turned back into a key by an edit, and has no effect once its API key is revoked.
//
// Callers: auth reads the lines, and tidalctl writes them.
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

// Lifetime is how long a replaced secret is needed. It is twice the longest life of an idempotency key, because a repetition can renew
// a receipt that the replaced secret has left, and a member can get the new key file late.
const Lifetime = 48 * time.Hour

// MaxPerKey is how many former secrets of one API key a member uses. Each adds 32 bytes to a write for every idempotency key, and the
// largest operation of an outbox must still fit into a frame.
const MaxPerKey = 8

const (
	marker = "#former-secret"

	idBytes  = 8
	keyBytes = 32
)

// ErrForm reports a line that begins like that of a former secret, and is none. It contains nothing of the line.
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

// derive returns the id of a successor, and the key under which its former secrets are sealed.
func derive(successor string) (id ID, key []byte) {
	material := make([]byte, idBytes+keyBytes)
	blake3.DeriveKey("tidal former secret 1", []byte(successor), material)
	return ID(material[:idBytes]), material[idBytes:]
}

// IDOf returns the Successor of all that is sealed under this secret.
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
		panic(err) // The block is one of AES.
	}
	return gcm
}

// Seal returns the secret that successor replaces at the time now.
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

// IsLine reports whether a line of a key file is meant to have a former secret. That includes one that was appended to a comment
// without a line feed.
func IsLine(line string) bool {
	return strings.HasPrefix(strings.TrimSpace(line), marker) || strings.Contains(line, marker+" until=")
}

// Parse reads what Line has returned. Error: ErrForm.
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
