package httpd

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/record"
)

// idempotencyKey returns r's validated Idempotency-Key header, or "" if there is none.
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

// principal returns the namespace for r's idempotency keys, which is its API key's secret.
func principal(r *http.Request) string {
	_, key, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(key)
}

// newHasher returns the idempotency key hasher for one of r's writes. It is nil unless the API key is being
// rotated or was rotated recently.
func (s *writes) newHasher(r *request) *command.Hasher {
	if s.access.OtherSecrets == nil {
		return nil
	}

	others := s.access.OtherSecrets(principal(r.Request))
	if len(others) == 0 {
		return nil
	}
	return command.NewHasher(others)
}

// useHasher makes d hash the keys of records with h.
func useHasher(d *record.Decoder, h *command.Hasher) {
	d.HashKey = nil
	if h != nil { // The method of a nil Hasher would do the same, at the cost of an allocation.
		d.HashKey = h.Hash
	}
}

// encodeWrite encodes the records in b as r's write. If key is not empty, it becomes the write's idempotency
// key.
func (r *request) encodeWrite(b *command.Builder, key string) []byte {
	if key == "" {
		return r.hasher.AddOtherKeys(b.Bytes())
	}
	return r.hasher.AddOtherKeys(b.Keyed(r.hashKey(key)))
}

// hashKey returns the hash of the idempotency key in the header of r.
func (r *request) hashKey(key string) [16]byte { return r.hasher.Hash(principal(r.Request), key) }
