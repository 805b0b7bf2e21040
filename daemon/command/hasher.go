package command

import "bytes"

// Hasher hashes the idempotency keys of one write, for a client that has other secrets besides the one that it has sent. A nil Hasher
// is that of a client without other secrets. A Hasher is not safe for concurrent use.
type Hasher struct {
	secrets []string

	// hashes has a run for each key that was hashed, with an element for each of the secrets. runs has their beginnings.
	hashes [][16]byte
	runs   map[[16]byte]int
}

// NewHasher returns a Hasher for a client with these other secrets, or nil if there are none.
func NewHasher(otherSecrets []string) *Hasher {
	if len(otherSecrets) == 0 {
		return nil
	}
	return &Hasher{secrets: otherSecrets, runs: map[[16]byte]int{}}
}

// Hash is HashKey, and notes the hashes that the key has with the other secrets.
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

// Others returns what a result of Hash would have been with each of the other secrets. It returns nil for any other hash. The caller must
// not change the result.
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

// AddOtherKeys returns a write of a Builder with the OtherKeys of all its keys whose hashes are from h. The argument does
// not change, and is itself the result if it has no such key.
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

// bodyWith returns the Body that the key of a write would have with one of the other secrets. The Body covers the hashes of the
// records' own keys, so it can depend on the secret.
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
