package command

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// The secret of an API key is part of the hash of an idempotency key. While an API key has several secrets, a write therefore also
// says which keys it would have had with the other secrets, and the state takes the write for a repetition if one of those was used for
// the same request. Only the state can decide that, because the first attempt may still be on its way into the log.
//
// Receipts stay under the hash of the secret that sent the request. A hash of the API key's name would need no other keys, but copies
// between clusters and members of earlier releases rely on the secret, and unrelated clusters have API keys with equal names.

// OtherKey is the form that an idempotency key of a write has with another secret of the client. It needs the capability secrets.
type OtherKey struct {
	Of  [16]byte // the Hash of the key in the write
	Key Key
}

const otherKeyBytes = 16 + keyBytes

// appendOtherKeys appends the section of a write with its other keys, which are in the order of Of.
func appendOtherKeys(b []byte, others []OtherKey) []byte {
	b = binary.AppendUvarint(b, uint64(len(others)))
	for _, o := range others {
		b = append(b, o.Of[:]...)
		b = append(b, o.Key.Hash[:]...)
		b = append(b, o.Key.Body[:]...)
	}
	return b
}

// withOtherKeys returns a copy of a valid write with others, or the write itself if there are none. It sorts others. REQUIRES: the
// write has no other keys yet.
func withOtherKeys(write []byte, others []OtherKey) []byte {
	if len(others) == 0 {
		return write
	}
	slices.SortStableFunc(others, func(a, b OtherKey) int { return bytes.Compare(a.Of[:], b.Of[:]) })

	section := 1 // The flags take one byte.
	if write[0]&writeKeyed != 0 {
		section += keyBytes
	}

	out := make([]byte, 0, len(write)+binary.MaxVarintLen32+len(others)*otherKeyBytes)
	out = append(out, write[:section]...)
	out[0] |= writeOtherKeys
	out = appendOtherKeys(out, others)
	return append(out, write[section:]...)
}

// otherKeys is the encoded other keys of a write, without their count.
type otherKeys []byte

func (d *decoder) otherKeys() otherKeys { return d.Take(d.Count(otherKeyBytes) * otherKeyBytes) }

func (d *decoder) checkOtherKeys() {
	others := d.otherKeys()
	if d.Err() == nil && others.len() == 0 { // A write has one encoding.
		d.Failf("the flag of other keys without any")
	}
	for i := 1; i < others.len(); i++ {
		if bytes.Compare(others.of(i-1), others.of(i)) > 0 {
			d.Failf("other key %d is out of order", i)
			return
		}
	}
}

func (o otherKeys) len() int { return len(o) / otherKeyBytes }

func (o otherKeys) of(i int) []byte { return o[i*otherKeyBytes:][:16] }

func (o otherKeys) key(i int) Key {
	key, _ := keyOf(o[i*otherKeyBytes+16:][:keyBytes])
	return key
}

// OtherKeys returns the forms that the idempotency key with this hash has with other secrets. The key is that of the write, or of any
// record in it. Most writes have none.
func (r *Records) OtherKeys(of [16]byte) (keys []Key) {
	n := r.others.len()
	if n == 0 {
		return nil
	}

	first := sort.Search(n, func(i int) bool { return bytes.Compare(r.others.of(i), of[:]) >= 0 })
	for i := first; i < n && [16]byte(r.others.of(i)) == of; i++ {
		keys = append(keys, r.others.key(i))
	}
	return keys
}

// AllOtherKeys returns the OtherKeys of the Write, or nil.
func (r *Records) AllOtherKeys() (all []OtherKey) {
	for i := range r.others.len() {
		all = append(all, OtherKey{Of: [16]byte(r.others.of(i)), Key: r.others.key(i)})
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
	own := len(write)
	if n := r.others.len(); n > 0 {
		own -= len(binary.AppendUvarint(nil, uint64(n))) + len(r.others)
	}

	if r.Next() && r.Kind() == RecordOutbox {
		for _, op := range r.Outbox().Ops {
			own -= len(op.Write) - ownLen(op.Write)
		}
	}
	return own
}
