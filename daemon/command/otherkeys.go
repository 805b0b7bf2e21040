package command

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/fields"
)

// The secret of an API key is part of the hash of an idempotency key. While an API key has several secrets, a write therefore also
// says which keys it would have had with the other secrets, and the state takes the write for a repetition if one of those was used for
// the same request. Only the state can decide that, because the first attempt may still be on its way into the log.
//
// Receipts stay under the hash of the secret that sent the request. A hash of the API key's name would need no other keys, but copies
// between clusters and members of earlier releases rely on the secret, and unrelated clusters have API keys with equal names.

// OtherKeys are the idempotency keys of a write as other secrets of its client give them. They need the capability secrets.
type OtherKeys struct {
	// OfWrite has the key of the whole write for each other secret. Its Body covers the keys of the records, so that can differ too.
	OfWrite []Key
	// OfRecords is in the order of Own after decoding.
	OfRecords []OtherHash
}

// OtherHash is the Hash that the key of a record has with another secret.
type OtherHash struct{ Own, Other [16]byte }

const otherHashBytes = 32

func compareOtherHashes(a, b OtherHash) int {
	if order := bytes.Compare(a.Own[:], b.Own[:]); order != 0 {
		return order
	}
	return bytes.Compare(a.Other[:], b.Other[:])
}

// withOtherKeys returns a copy of a valid write with others, or the write itself if there are none. It reorders others.OfRecords.
// REQUIRES: the write has no other keys yet.
func withOtherKeys(write []byte, others OtherKeys) []byte {
	if len(others.OfWrite)+len(others.OfRecords) == 0 {
		return write
	}

	// Any number of records can have the same key, whose lookup must not return its hashes that often.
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

// otherHashes is the encoded OfRecords of a write, without their count.
type otherHashes []byte

func (o otherHashes) len() int { return len(o) / otherHashBytes }

func (o otherHashes) at(i int) OtherHash {
	pair := o[i*otherHashBytes:]
	return OtherHash{Own: [16]byte(pair), Other: [16]byte(pair[16:])}
}

// otherKeys reads the section of a write with its other keys, and returns its two parts without their counts.
func (d *decoder) otherKeys() (ofWrite []byte, ofRecords otherHashes) {
	ofWrite = d.Take(d.Count(keyBytes) * keyBytes)
	ofRecords = d.Take(d.Count(otherHashBytes) * otherHashBytes)
	return ofWrite, ofRecords
}

// checkOtherKeys validates that section, which has only one encoding.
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

// splitOthers returns the two parts of the other keys of the write, which are empty for most writes.
func (r *Records) splitOthers() (ofWrite []byte, ofRecords otherHashes) {
	if r.others == nil {
		return nil, nil
	}
	d := decoder{Reader: fields.MakeReader(r.others)}
	return d.otherKeys()
}

// OtherWriteKeys returns the result of WriteKey for each other secret of the client.
func (r *Records) OtherWriteKeys() (keys []Key) {
	ofWrite, _ := r.splitOthers()
	for ; len(ofWrite) > 0; ofWrite = ofWrite[keyBytes:] {
		key, _ := keyOf(ofWrite[:keyBytes])
		keys = append(keys, key)
	}
	return keys
}

// OtherKeys returns the result of Key for each other secret of the client.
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

// Exceeds reports whether a write has more than limit bytes. Other keys do not count, so that a request which fits at other times also
// fits during a rotation. The write need not be valid.
func Exceeds(write []byte, limit int) bool {
	return len(write) > limit && (CheckWrite(write) != nil || ownLen(write) > limit)
}

// ownLen returns the bytes of a valid write without its other keys, and without those of the operations that it delivers.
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
