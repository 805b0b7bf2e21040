package entity

import (
	"encoding/binary"
	"math"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Item is an item as it was written.
type Item struct {
	Version uint64 // index of the entry that wrote it
	// Created orders items by age. It is the index of the entry that created the item, or a result of CopiedAge.
	Created int64
	Attrs   []byte // a JSON object in canonical form
}

// copiedAgeOffset exceeds the index of any log entry. It would take 55 years to write as many at 10,000 per second.
const copiedAgeOffset = 1 << 44

// CopiedAge returns the Created of an item's copy, given that of the original. The indexes of two logs are unrelated,
// so copies get negative numbers. That keeps their order, and makes them older than all items that are written directly.
// ok is false if created is out of range.
func CopiedAge(created int64) (_ int64, ok bool) {
	return created - copiedAgeOffset, created < copiedAgeOffset && created > math.MinInt64+copiedAgeOffset
}

// The record of an item. A negative Created needs the capability sync, and is stored in two's complement.
//
//	| 1 u8 | version uvarint | created uvarint | attributes … |
const itemVersion = 1

// Append appends the record of i to b.
func (i *Item) Append(b []byte) []byte {
	b = append(b, itemVersion)
	b = binary.AppendUvarint(b, i.Version)
	b = binary.AppendUvarint(b, uint64(i.Created))
	return append(b, i.Attrs...)
}

// DecodeItem reads what Append wrote. Attrs is a part of b. Other bytes give a *FormatError.
func DecodeItem(b []byte) (Item, error) {
	d := fields.MakeReader(b)
	d.Version(itemVersion, itemVersion)
	i := Item{Version: d.Uvarint(), Created: int64(d.Uvarint())}
	i.Attrs = d.Rest()
	return i, finish(&d, "item")
}
