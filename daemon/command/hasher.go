package command

import "bytes"

// Hasher hashes one write's idempotency keys for a client whose API key has several secrets, as during a
// rotation. A nil Hasher is valid, and represents a client with a single secret. A Hasher is not safe for
// concurrent use.
type Hasher struct {
	secrets []string

	// hashes holds len(secrets) consecutive elements for each hashed key. runs maps the key's own hash to the
	// index of the first.
	hashes [][16]byte
	runs   map[[16]byte]int
}

// NewHasher returns a Hasher for a client that also has otherSecrets, or nil if there are none.
func NewHasher(otherSecrets []string) *Hasher {
	if len(otherSecrets) == 0 {
		return nil
	}
	return &Hasher{secrets: otherSecrets, runs: map[[16]byte]int{}}
}

// Hash returns HashKey(principal, key), and records the key's hash under each of the other secrets.
func (h *Hasher) Hash(principal, key string) [16]byte {
	own := HashKey(principal, key)
	if h == nil {
		return own
	}

	h.runs[own] = len(h.hashes)
	for _, secret := range h.secrets {
		h.hashes = append(h.hashes, HashKey(secret, key))
	}
	return own
}

// Others returns a key's hashes under the other secrets, given the value own that Hash returned for it. It
// returns nil for any other value. The caller must not modify the result.
func (h *Hasher) Others(own [16]byte) [][16]byte {
	if h == nil {
		return nil
	}

	start, ok := h.runs[own]
	if !ok {
		return nil
	}
	return h.hashes[start : start+len(h.secrets)]
}

// AddOtherKeys returns a copy of write, which must come from a Builder, with OtherKeys added for every key
// that h hashed. If there are no such keys, it returns write itself.
func (h *Hasher) AddOtherKeys(write []byte) []byte {
	if h == nil || len(h.runs) == 0 {
		return write
	}

	var others OtherKeys
	records := MakeRecords(write)
	if key, ok := records.WriteKey(); ok {
		for secret, hash := range h.Others(key.Hash) {
			others.OfWrite = append(others.OfWrite, Key{Hash: hash, Body: h.bodyWith(secret, write)})
		}
	}

	for records.Next() {
		key, ok := records.Key()
		if !ok {
			continue
		}
		for _, hash := range h.Others(key.Hash) {
			others.OfRecords = append(others.OfRecords, OtherHash{Own: key.Hash, Other: hash})
		}
	}
	return withOtherKeys(write, others)
}

// bodyWith returns the Body that the write's key would have under h.secrets[secret]. The Body covers the
// hashes of the records' own keys, so it can depend on the secret.
func (h *Hasher) bodyWith(secret int, write []byte) [16]byte {
	write = bytes.Clone(write)
	records := MakeRecords(write)
	encoded := write[len(write)-records.d.Len():]

	for records.Next() {
		key, ok := records.Key()
		if others := h.Others(key.Hash); ok && others != nil {
			copy(records.key, others[secret][:])
		}
	}
	return hash16(encoded)
}
