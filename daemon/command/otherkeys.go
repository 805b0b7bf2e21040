package command

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/fields"
)

// An idempotency key is hashed together with the API key's secret. While an API key has several secrets, a
// write therefore also carries the keys that it would have had under the other secrets. The state machine
// treats the write as a retry if any of them was used for the same request. This can only be decided at apply
// time, because the first attempt may still be on its way into the log.
//
// Receipts are stored under the hash for the secret that sent the request. Hashing the API key's name instead
// would avoid the extra keys, but cross-cluster copies and earlier releases rely on the secret, and unrelated
// clusters can have API keys with the same name.

// OtherKeys holds a write's idempotency keys as hashed with the client's other secrets. It requires the
// "secrets" capability.
type OtherKeys struct {
	// OfWrite holds the whole write's key under each other secret. A key's Body covers the records' keys, so
	// it can differ too.
	OfWrite []Key
	// OfRecords holds the alternative hashes for per-record keys. After decoding, it is sorted by Own.
	OfRecords []OtherHash
}

// OtherHash pairs a record key's own hash with its hash under another secret.
type OtherHash struct{ Own, Other [16]byte }

const otherHashBytes = 32

func compareOtherHashes(a, b OtherHash) int {
	if order := bytes.Compare(a.Own[:], b.Own[:]); order != 0 {
		return order
	}
	return bytes.Compare(a.Other[:], b.Other[:])
}

// withOtherKeys returns a copy of a valid write with others added, or write itself if others is empty. It
// reorders others.OfRecords. REQUIRES: the write has no other keys yet.
func withOtherKeys(write []byte, others OtherKeys) []byte {
	if len(others.OfWrite)+len(others.OfRecords) == 0 {
		return write
	}

	// Many records can share a key. Deduplicate, so that a lookup returns each of its hashes only once.
	slices.SortFunc(others.OfRecords, compareOtherHashes)
	others.OfRecords = slices.Compact(others.OfRecords)

	section := 1 // The flags take one byte.
	if write[0]&writeKeyed != 0 {
		section += keyBytes
	}
	out := make([]byte, 0, len(write)+2*binary.MaxVarintLen32+len(others.OfWrite)*keyBytes+len(others.OfRecords)*otherHashBytes)
	out = append(out, write[:section]...)
	out[0] |= writeOtherKeys

	out = binary.AppendUvarint(out, uint64(len(others.OfWrite)))
	for _, key := range others.OfWrite {
		out = append(append(out, key.Hash[:]...), key.Body[:]...)
	}

	out = binary.AppendUvarint(out, uint64(len(others.OfRecords)))
	for _, hash := range others.OfRecords {
		out = append(append(out, hash.Own[:]...), hash.Other[:]...)
	}
	return append(out, write[section:]...)
}

// otherHashes is a write's encoded OtherKeys.OfRecords, without the count prefix.
type otherHashes []byte

func (o otherHashes) len() int { return len(o) / otherHashBytes }

func (o otherHashes) at(i int) OtherHash {
	pair := o[i*otherHashBytes:]
	return OtherHash{Own: [16]byte(pair), Other: [16]byte(pair[16:])}
}

// otherKeys reads a write's OtherKeys section, and returns its two parts without their count prefixes.
func (d *decoder) otherKeys() (ofWrite []byte, ofRecords otherHashes) {
	ofWrite = d.Take(d.Count(keyBytes) * keyBytes)
	ofRecords = d.Take(d.Count(otherHashBytes) * otherHashBytes)
	return ofWrite, ofRecords
}

// checkOtherKeys verifies that a write's OtherKeys section is in canonical form: non-empty, sorted and free
// of duplicates.
func (d *decoder) checkOtherKeys() {
	ofWrite, ofRecords := d.otherKeys()
	if d.Err() == nil && len(ofWrite)+len(ofRecords) == 0 {
		d.Failf("the flag of other keys without any")
	}

	for i := 1; i < ofRecords.len(); i++ {
		if compareOtherHashes(ofRecords.at(i-1), ofRecords.at(i)) >= 0 {
			d.Failf("other hash %d is out of order", i)
			return
		}
	}
}

// splitOthers returns the two parts of the write's OtherKeys section. Both are empty for most writes.
func (r *Records) splitOthers() (ofWrite []byte, ofRecords otherHashes) {
	if r.others == nil {
		return nil, nil
	}
	d := decoder{Reader: fields.MakeReader(r.others)}
	return d.otherKeys()
}

// OtherWriteKeys returns what WriteKey would return under each of the client's other secrets.
func (r *Records) OtherWriteKeys() (keys []Key) {
	ofWrite, _ := r.splitOthers()
	for ; len(ofWrite) > 0; ofWrite = ofWrite[keyBytes:] {
		key, _ := keyOf(ofWrite[:keyBytes])
		keys = append(keys, key)
	}
	return keys
}

// OtherKeys returns what Key would return under each of the client's other secrets.
func (r *Records) OtherKeys() (keys []Key) {
	if r.others == nil || r.key == nil {
		return nil
	}

	own, _ := r.Key()
	_, hashes := r.splitOthers()
	first := sort.Search(hashes.len(), func(i int) bool { return bytes.Compare(hashes[i*otherHashBytes:][:16], own.Hash[:]) >= 0 })
	for i := first; i < hashes.len() && hashes.at(i).Own == own.Hash; i++ {
		keys = append(keys, Key{Hash: hashes.at(i).Other, Body: own.Body})
	}
	return keys
}

// AllOtherKeys returns the other keys of the write and of all its records.
func (r *Records) AllOtherKeys() OtherKeys {
	all := OtherKeys{OfWrite: r.OtherWriteKeys()}
	_, hashes := r.splitOthers()
	for i := range hashes.len() {
		all.OfRecords = append(all.OfRecords, hashes.at(i))
	}
	return all
}

// Exceeds reports whether write is larger than limit bytes. OtherKeys are not counted, so that a request that
// normally fits still fits during a key rotation. The write need not be valid.
func Exceeds(write []byte, limit int) bool {
	return len(write) > limit && (CheckWrite(write) != nil || ownLen(write) > limit)
}

// ownLen returns the size of a valid write, excluding its OtherKeys and those in any outbox operations that
// it delivers.
func ownLen(write []byte) int {
	r := MakeRecords(write)
	own := len(write) - len(r.others)
	if r.Next() && r.Kind() == RecordOutbox {
		for _, op := range r.Outbox().Ops {
			own -= len(op.Write) - ownLen(op.Write)
		}
	}
	return own
}
