package entity

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Idempotency keys are stored for two periods of log time: the one in which they were first used, and the next.
// Then all receipts of a period are deleted together.
const (
	KeyPeriod   = 12 * time.Hour
	KeyLifetime = 2 * KeyPeriod // from the beginning of the period

	// MaxKeys limits the keys of both periods until the log uses the capability applied.
	MaxKeys = 1_000_000
)

// MergeSource is the source with which a client announces a merge into a collection. Its mark is not empty from before the merge's
// first totals until after its last receipts. Earlier signals that those totals replace can then be resent with their keys.
const MergeSource = "merging-since"

// PeriodOf returns the period of a stamp.
func PeriodOf(s ident.Stamp) uint32 {
	return uint32(min(s.Millis()/KeyPeriod.Milliseconds(), math.MaxUint32)) // periods of 48 bits of ms fit
}

// Receipt is the result of a write, or of a record, that had an idempotency key. It is returned when the key is
// used again.
type Receipt struct {
	Body    [16]byte // hash of the request
	ID      ident.EntryID
	Created bool // an item was created
	Refused []Refusal

	// FirstUsed is the time of the first request, in Unix milliseconds. It is 0 in a receipt from before the capability applied,
	// whose collections are unknown.
	FirstUsed int64
	// Scopes has the collections that have the effects of the request. A collection that is created again has another id, so
	// the request is applied to it again, unless a restore has added it here.
	Scopes []Scope
}

// Scope is a collection in a Receipt.
type Scope struct {
	Collection CollectionID
	// Renamed reports that Body cannot be compared for this collection, because it was computed with another name of the collection.
	Renamed bool
	// Carried reports that a restore or a copy has brought the effects, and not the request itself.
	Carried bool
}

// Covers reports whether c has the effects of the request.
func (r *Receipt) Covers(c *Collection) bool {
	if r.FirstUsed == 0 && c.Created < r.ID.Index {
		return true
	}
	_, ok := r.ScopeOf(c.ID)
	return ok
}

// ScopeOf returns the scope of a collection, if r has one.
func (r *Receipt) ScopeOf(c CollectionID) (Scope, bool) {
	for _, s := range r.Scopes {
		if s.Collection == c {
			return s, true
		}
	}
	return Scope{}, false
}

// Cover adds a scope, unless r has one for its collection. body is the hash of the request with the name of that collection, or zero
// if that is unknown. Copies of r do not change.
func (r *Receipt) Cover(s Scope, body [16]byte) {
	if _, ok := r.ScopeOf(s.Collection); !ok {
		s.Renamed = body != r.Body || body == [16]byte{}
		r.Scopes = append(slices.Clip(r.Scopes), s)
	}
}

// Matches reports whether a request with the hash body, which writes to the named collections, is the one that r was stored for.
// The hash includes the names, so the key alone decides for a collection that was restored under another name.
func (r *Receipt) Matches(body [16]byte, named []*Collection) bool {
	return body == r.Body || slices.ContainsFunc(named, func(c *Collection) bool {
		// The Go client uses up a key with a request to no collection, to make sure that a lost one is never applied.
		fence := len(r.Scopes) == 0 && r.ID.Index > c.Created
		catchesUp := c.Origin != "" && !r.Covers(c) && !fence
		scope, _ := r.ScopeOf(c.ID)
		return catchesUp || scope.Renamed
	})
}

// FindReceipt returns the newest receipt of the idempotency key with this hash, without its details, or nil. Errors: those of
// state, *FormatError.
func FindReceipt(state Getter, hash [16]byte) (_ *Receipt, period uint32, err error) {
	counts, err := lookUp(state, ReceiptsKey(), DecodeReceipts)
	if err != nil {
		return nil, 0, err
	}
	for _, period := range counts.Periods() {
		record, ok, err := state.Get(AppendReceiptKey(nil, period, hash))
		if err != nil {
			return nil, 0, err
		}
		if ok {
			r, err := DecodeReceipt(record)
			return &r, period, err
		}
	}
	return nil, 0, nil
}

// Refusal reports why a record was refused.
type Refusal struct {
	Record int // position in its write, below 2^32
	Code   string
	Detail string
}

// The record of a receipt.
//
//	| 1 u8 | flags u8 | body 16 | term uvarint | index uvarint | refusal … |
//	refusal | record uvarint | code text | detail text |
//
// Flags: 1 created. With flag 2, which needs the capability applied, these fields precede the refusals:
//
//	| first used varint | count uvarint | scope … |
//	scope   | collection u32 | renamed u8 | carried u8 |
const (
	receiptVersion = 1

	receiptCreated = 1
	receiptScoped  = 2
)

func (r *Receipt) scoped() bool { return r.FirstUsed != 0 || len(r.Scopes) > 0 }

// Append appends the record of r to b.
func (r *Receipt) Append(b []byte) []byte {
	var flags byte
	if r.Created {
		flags |= receiptCreated
	}
	if r.scoped() {
		flags |= receiptScoped
	}
	b = append(append(b, receiptVersion, flags), r.Body[:]...)
	b = binary.AppendUvarint(b, r.ID.Term)
	b = binary.AppendUvarint(b, r.ID.Index)
	if r.scoped() {
		b = binary.AppendVarint(b, r.FirstUsed)
		b = binary.AppendUvarint(b, uint64(len(r.Scopes)))
	}
	for _, s := range r.Scopes {
		b = binary.LittleEndian.AppendUint32(b, uint32(s.Collection))
		b = fields.AppendBool(b, s.Renamed)
		b = fields.AppendBool(b, s.Carried)
	}
	for _, f := range r.Refused {
		b = binary.AppendUvarint(b, uint64(f.Record))
		b = appendText(appendText(b, f.Code), f.Detail)
	}
	return b
}

// DecodeReceipt reads what Append wrote. It shares no memory with b. Other bytes give a *FormatError.
func DecodeReceipt(b []byte) (Receipt, error) {
	d := fields.MakeReader(b)
	d.Version(receiptVersion, receiptVersion)
	flags := d.U8()
	if flags&^(receiptCreated|receiptScoped) != 0 {
		d.Failf("unknown flags %#x", flags)
	}
	r := Receipt{Created: flags&receiptCreated != 0, Body: d.Array16()}
	r.ID = ident.EntryID{Term: d.Uvarint(), Index: d.Uvarint()}
	if flags&receiptScoped != 0 {
		r.FirstUsed = d.Varint()
		for range d.Count(1) {
			r.Scopes = append(r.Scopes, Scope{Collection: CollectionID(d.U32()), Renamed: d.Bool(), Carried: d.Bool()})
		}
		if !r.scoped() {
			d.Failf("flag %d without a time or a scope", receiptScoped)
		}
	}
	for d.Len() > 0 {
		record := d.Uvarint()
		if record > math.MaxUint32 {
			d.Failf("record %d", record)
		}
		r.Refused = append(r.Refused, Refusal{Record: int(record), Code: d.Text(), Detail: d.Text()})
	}
	return r, finish(&d, "receipt")
}

// Receipts counts the stored receipts.
type Receipts struct {
	Period  uint32 // the current one
	Now     uint64 // of the current period
	Earlier uint64 // of the previous period
}

// Advance moves on to a later period. Only receipts of the new period and the one before it remain.
func (r *Receipts) Advance(period uint32) {
	next := Receipts{Period: period}
	if period == r.Period+1 {
		next.Earlier = r.Now
	}
	*r = next
}

// Periods returns the periods whose receipts are stored.
func (r Receipts) Periods() []uint32 {
	var all []uint32
	if r.Now > 0 {
		all = append(all, r.Period)
	}
	if r.Earlier > 0 {
		all = append(all, r.Period-1)
	}
	return all
}

// The record of Receipts.
//
//	| 1 u8 | period u32 | now uvarint | earlier uvarint |
const receiptsVersion = 1

// Encode returns the record of r.
func (r Receipts) Encode() []byte {
	b := binary.LittleEndian.AppendUint32([]byte{receiptsVersion}, r.Period)
	return binary.AppendUvarint(binary.AppendUvarint(b, r.Now), r.Earlier)
}

// DecodeReceipts reads what Encode wrote. Other bytes give a *FormatError.
func DecodeReceipts(b []byte) (Receipts, error) {
	d := fields.MakeReader(b)
	d.Version(receiptsVersion, receiptsVersion)
	r := Receipts{Period: d.U32(), Now: d.Uvarint(), Earlier: d.Uvarint()}
	return r, finish(&d, "receipts")
}
