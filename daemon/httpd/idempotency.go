package httpd

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

// idempotencyKey returns the header's key; empty: there is none.
func idempotencyKey(r *http.Request) (string, error) {
	values := r.Header["Idempotency-Key"]
	switch {
	case len(values) == 0:
		return "", nil
	case len(values) > 1:
		return "", api.BadField("Idempotency-Key", "given %d times", len(values))
	case values[0] == "" || len(values[0]) > maxKeyBytes:
		return "", api.BadField("Idempotency-Key", "has %d bytes; expected 1 to %d", len(values[0]), maxKeyBytes).Exceeds(float64(len(values[0])), maxKeyBytes, "bytes")
	}
	return values[0], nil
}

// principal returns the owner of the idempotency keys of a request: the secret of its API key.
func principal(r *http.Request) string {
	_, key, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(key)
}

// keyHasher is the type of record.Decoder.HashKey.
type keyHasher func(principal, key string) [16]byte

// newKeyHasher returns the function that hashes the idempotency keys of clients. otherSecrets is Access.OtherSecrets.
//
// The secret is part of the hash, so a client that repeats a write after the rotation of its API key would have the write applied
// again. If another secret of the same API key has left a receipt, the repetition therefore gets that hash. The log then has an
// ordinary repetition, which members of every release recognize. The receipt is looked up on this member alone, because a write
// must not wait for another round trip.
func newKeyHasher(otherSecrets func(secret string) []string, hasReceipt func(hash [16]byte) bool) keyHasher {
	if otherSecrets == nil {
		return command.HashKey
	}

	return func(principal, key string) [16]byte {
		own := command.HashKey(principal, key)
		for _, other := range otherSecrets(principal) {
			if hash := command.HashKey(other, key); hasReceipt(hash) && !hasReceipt(own) {
				return hash
			}
		}
		return own
	}
}
