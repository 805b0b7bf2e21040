package command

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Record kinds that require the "applied" capability.
const (
	RecordApplied         RecordKind = 26
	RecordTimedHardNeg    RecordKind = 27 // a RecordHardNeg followed by a timestamp
	RecordTimedDeleteUser RecordKind = 28 // a RecordDeleteUser followed by a timestamp and an all-collections flag
)

// Carried transfers one piece of deduplication state from the original collection to a restored or copied
// one.
//
//	applied 26 | collection | fact |
//	fact       | 1 u8 | period u32 | hash 16 | length uvarint, an entity.Receipt |
//	           | 2 u8 | source | lines uvarint | mark | refused uvarint |
//	           | 3 u8 | salt 16 | user 16 | stamp u64 | everywhere u8 |
//	           | 4 u8 | origin |
type Carried struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Fact       Fact
}

// Fact is a UsedKey, a LoadedSource, a DeletedUser or an Origin.
type Fact interface {
	appendFact(b []byte) []byte
}

const (
	factUsedKey = 1 + iota
	factLoadedSource
	factDeletedUser
	factOrigin
)

// UsedKey is the receipt of an idempotency key. The ID and the scopes of the receipt are ignored, and a zero Body matches every request.
type UsedKey struct {
	Period  uint32 // determines when the key expires
	Hash    [16]byte
	Receipt entity.Receipt
}

// LoadedSource replaces a source's position. A position with zero lines deletes the source.
type LoadedSource struct {
	Name string
	entity.SourcePosition
	Refused uint64 // the number of refused lines
}

// DeletedUser records a deletion in a user's tombstone. It does not remove any data.
type DeletedUser struct {
	Salt       entity.Salt // the salt that User was hashed with; may be zero
	User       entity.User
	Stamp      ident.Stamp
	Everywhere bool // whether the deletion applies to all collections
}

// Origin is the name that a collection had before it was restored under another one, see entity.Collection.Origin.
type Origin string

func (a Carried) append(b []byte) []byte {
	b = appendCollection(append(b, byte(RecordApplied)), a.Collection)
	return a.Fact.appendFact(b)
}

func (k UsedKey) appendFact(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(append(b, factUsedKey), k.Period)
	b = append(b, k.Hash[:]...)
	return appendText(b, k.Receipt.Append(nil))
}

func (s LoadedSource) appendFact(b []byte) []byte {
	b = appendText(append(b, factLoadedSource), s.Name)
	b = binary.AppendUvarint(b, s.Lines)
	b = appendText(b, s.Mark)
	return binary.AppendUvarint(b, s.Refused)
}

func (u DeletedUser) appendFact(b []byte) []byte {
	b = append(b, factDeletedUser)
	b = append(b, u.Salt[:]...)
	b = append(b, u.User[:]...)
	b = binary.LittleEndian.AppendUint64(b, uint64(u.Stamp))
	return fields.AppendBool(b, u.Everywhere)
}

func (o Origin) appendFact(b []byte) []byte { return appendText(append(b, factOrigin), string(o)) }

// Carried returns the current record.
func (r *Records) Carried() Carried {
	r.unread = false
	return r.d.applied()
}

func (d *decoder) applied() Carried {
	a := Carried{Collection: d.collection()}
	switch kind := d.U8(); kind {
	case factUsedKey:
		key := UsedKey{Period: d.U32(), Hash: d.Array16()}
		receipt, err := entity.DecodeReceipt(d.Bytes())
		if err != nil {
			d.Fail(err)
		}
		key.Receipt = receipt
		a.Fact = key
	case factLoadedSource:
		a.Fact = LoadedSource{Name: d.Alias(), SourcePosition: entity.SourcePosition{Lines: d.Uvarint(), Mark: d.Alias()}, Refused: d.Uvarint()}
	case factDeletedUser:
		a.Fact = DeletedUser{Salt: d.Array16(), User: d.Array16(), Stamp: ident.Stamp(d.U64()), Everywhere: d.Bool()}
	case factOrigin:
		a.Fact = Origin(d.Alias())
	default:
		d.Failf("unknown fact %d", kind)
	}
	return a
}

// CopiedKey returns the key for a copied record, given the hash of the original's idempotency key. Such a key
// leaves no receipt, and requires the "applied" capability.
func CopiedKey(hash [16]byte) Key { return Key{Hash: hash, Body: [16]byte([]byte("a copied request"))} }

// KeyLastCopied attaches CopiedKey(hash) to the most recently added record.
func (w *Builder) KeyLastCopied(hash [16]byte) { w.keyLast(CopiedKey(hash)) }

// FillingKey is CopiedKey for a signal that a transfer forwards while it is still sending totals, which may have replaced
// the target's own copy of that signal. It requires the "resend" capability.
func FillingKey(hash [16]byte) Key {
	return Key{Hash: hash, Body: [16]byte([]byte("a filling signal"))}
}

// KeyLastFilling attaches FillingKey(hash) to the most recently added record.
func (w *Builder) KeyLastFilling(hash [16]byte) { w.keyLast(FillingKey(hash)) }

// TransferHash returns the hash that change feeds show for a FillingKey, so that a transfer can distinguish its own signals
// from those of clients. No real key has this hash.
func TransferHash() [16]byte { return [16]byte{15: 1} }
