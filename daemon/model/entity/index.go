package entity

import (
	"encoding/binary"
	"fmt"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Index is the state of a collection's search index. A collection without one has never had an item with a number.
type Index struct {
	// Next is the number of the next item that is created; 0: all numbers are used, and later items have none. Numbers
	// begin at 1 and are never reused, so they can stand for items in lists and arrays.
	Next uint32
	// Items is the number of items in the index, and Length the sum of their lengths.
	Items  uint32
	Length uint64
	// Pending is the number of items that are listed as pending.
	Pending uint32
	// Left is about how many items the walk has not visited yet; 0: there is no walk. A walk visits the items of a
	// collection by ascending id and indexes them again, because the settings have changed. It gives a number to each item
	// that an older binary has created. After is the last item that it has visited; empty: none.
	Left  uint32
	After string
	// Former has the languages, other than the present one, by which the items that the walk has not visited may be indexed. They are
	// separated by spaces.
	Former string
	// FormerFields has the attributes from which those items may have their words. It is empty if that could be any.
	FormerFields FieldSet
	// Round is the zero Round while no item is pending, and until the log uses the capability titles.
	Round Round
}

// Round is one pass over the pending items, by ascending number. Items that become pending behind it or beyond its end wait for the next
// one, as with an elevator. So a writer that is faster than the index cannot keep the items of others waiting for ever.
type Round struct {
	Count uint32 // of the rounds that have begun since no item was pending
	// The round still has the items from Next on, without End.
	Next, End uint32
}

// Unindexed returns about how many items are not indexed yet, or not with the settings in force.
func (x *Index) Unindexed() uint64 { return uint64(x.Pending) + uint64(x.Left) }

// The record of an index.
//
//	| 1 u8 | next uvarint | items uvarint | length uvarint | pending uvarint | left uvarint | after |
//
// Version 2, which needs the capability titles, is written if there are former languages or a round. It continues:
//
//	| former | count uvarint | next uvarint | end uvarint |
//
// Version 3, which needs the capability sync, is written if there are former fields. It is version 2 followed by them.
const (
	indexVersion       = 1
	indexVersionTitles = 2
	indexVersionFields = 3
)

// Append appends the record of x to b.
func (x *Index) Append(b []byte) []byte {
	version := byte(indexVersion)
	switch {
	case x.FormerFields != "":
		version = indexVersionFields
	case x.Former != "" || x.Round != (Round{}):
		version = indexVersionTitles
	}

	b = binary.AppendUvarint(append(b, version), uint64(x.Next))
	b = binary.AppendUvarint(b, uint64(x.Items))
	b = binary.AppendUvarint(b, x.Length)
	b = binary.AppendUvarint(b, uint64(x.Pending))
	b = binary.AppendUvarint(b, uint64(x.Left))
	b = appendText(b, x.After)
	if version >= indexVersionTitles {
		b = appendText(b, x.Former)
		for _, n := range []uint32{x.Round.Count, x.Round.Next, x.Round.End} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	if version == indexVersionFields {
		b = appendText(b, string(x.FormerFields))
	}
	return b
}

// DecodeIndex reads what Append wrote. Other bytes give a *FormatError.
func DecodeIndex(b []byte) (Index, error) {
	d := fields.MakeReader(b)
	version := d.Version(indexVersion, indexVersionFields)
	x := Index{Next: readUvarint32(&d), Items: readUvarint32(&d), Length: d.Uvarint(), Pending: readUvarint32(&d), Left: readUvarint32(&d), After: d.Text()}
	if version >= indexVersionTitles {
		x.Former = d.Text()
		x.Round = Round{Count: readUvarint32(&d), Next: readUvarint32(&d), End: readUvarint32(&d)}
		if version == indexVersionTitles && x.Former == "" && x.Round == (Round{}) {
			d.Failf("neither a former language nor a round")
		}
	}
	if version == indexVersionFields {
		x.FormerFields = FieldSet(d.Text())
		if x.FormerFields == "" {
			d.Failf("no former fields")
		}
	}
	return x, finish(&d, "index")
}

func readUvarint32(d *fields.Reader) uint32 {
	n := d.Uvarint()
	if n > 1<<32-1 {
		d.Failf("%d does not fit in 32 bits", n)
	}
	return uint32(n)
}

// IndexKey returns the key of the Index of a collection.
func IndexKey(c CollectionID) []byte {
	return appendPrefix(nil, tableIndex, c)
}

// IndexBounds returns the half-open range of the keys of all indexes.
func IndexBounds() (lower, upper []byte) { return bounds(tableIndex) }

// IsIndex reports whether key is that of an Index.
func IsIndex(key []byte) bool { return len(key) > 0 && key[0] == tableIndex }

// AppendNumberKey appends the key under which the id of the item with this number is stored.
func AppendNumberKey(b []byte, c CollectionID, number uint32) []byte {
	b = appendPrefix(b, tableNumber, c)
	return binary.BigEndian.AppendUint32(b, number)
}

// NumberBounds returns the half-open range of the keys of a collection's numbers.
func NumberBounds(c CollectionID) (lower, upper []byte) { return boundsIn(tableNumber, c) }

// IsNumber reports whether key is one of AppendNumberKey, whose pair is derived from a row.
func IsNumber(key []byte) bool { return len(key) > 0 && key[0] == tableNumber }

// AppendRankValue appends the value of the rank key of an item with this number: empty if it has none.
func AppendRankValue(b []byte, number uint32) []byte {
	if number == 0 {
		return b
	}
	return binary.LittleEndian.AppendUint32(b, number)
}

// ParseRankValue returns the number in the value of a rank key; 0: the item has none.
func ParseRankValue(value []byte) (uint32, error) {
	switch len(value) {
	case 0:
		return 0, nil
	case 4:
		return binary.LittleEndian.Uint32(value), nil
	}
	return 0, &FormatError{Record: "rank", Detail: fmt.Sprintf("%d bytes, expected 0 or 4", len(value))}
}

// AppendTermsKey appends the key of the terms of an item, see text.Document.
func AppendTermsKey(b []byte, c CollectionID, number uint32) []byte {
	b = appendPrefix(b, tableTerms, c)
	return binary.BigEndian.AppendUint32(b, number)
}

// TermsBounds returns the half-open range of the keys of the terms of all items.
func TermsBounds() (lower, upper []byte) { return bounds(tableTerms) }

// AppendPostingKey appends the key of the postings of a term, see text.Head. Keys sort by term.
func AppendPostingKey[T string | []byte](b []byte, c CollectionID, term T) []byte {
	return append(appendPrefix(b, tablePosting, c), term...)
}

// AppendOlderKey appends the key of a block of older postings of a term. It has the postings with numbers up to last, from
// the end of the block before it. No other key of the term's collection sorts between the blocks of a term.
func AppendOlderKey[T string | []byte](b []byte, c CollectionID, term T, last uint32) []byte {
	b = append(appendPrefix(b, tableOlder, c), term...)
	return binary.BigEndian.AppendUint32(append(b, 0), last)
}

// Merging says which runs of a collection (see text.Run) have been merged into the records of terms: those with numbers below First. Those up
// to Last are being merged: their terms before From have been.
type Merging struct {
	First uint64
	Last  uint64 // 0: none
	From  []byte
}

// FromOf returns the first term that the run with this number still has; empty: it has all.
func (m *Merging) FromOf(run uint64) []byte {
	if run > m.Last {
		return nil
	}
	return m.From
}

// Append appends the record of m to b.
//
//	| first u64 | last u64 | from |
func (m *Merging) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, m.First), m.Last)
	return append(b, m.From...)
}

// DecodeMerging reads what Append wrote. Other bytes give a *FormatError. From aliases b.
func DecodeMerging(b []byte) (Merging, error) {
	d := fields.MakeReader(b)
	m := Merging{First: d.U64(), Last: d.U64()}
	m.From = d.Rest()
	return m, finish(&d, "merging")
}

// AppendRunKey appends the key of a run, whose number is not 0. The record of Merging has the key with number 0.
func AppendRunKey(b []byte, c CollectionID, run uint64) []byte {
	b = appendPrefix(b, tableRun, c)
	return binary.BigEndian.AppendUint64(b, run)
}

// RunIn returns the number in a key of AppendRunKey.
func RunIn(key []byte) uint64 { return binary.BigEndian.Uint64(key[1+4:]) }

// RunBounds returns the half-open range of the keys of a collection's runs, and of the record of Merging before them.
func RunBounds(c CollectionID) (lower, upper []byte) {
	return AppendRunKey(nil, c, 0), after(tableRun, c)
}

// PostingsBounds returns the half-open range of the keys of all postings: of records, blocks and runs.
func PostingsBounds() (lower, upper []byte) { return []byte{tablePosting}, []byte{tableRun + 1} }

// AllRunBounds returns the half-open range of the keys of the runs of all collections.
func AllRunBounds() (lower, upper []byte) { return bounds(tableRun) }

// AppendPendingKey appends the key of a pending item.
func AppendPendingKey(b []byte, c CollectionID, number uint32) []byte {
	b = appendPrefix(b, tablePending, c)
	return binary.BigEndian.AppendUint32(b, number)
}

// PendingBounds returns the half-open range of the keys of a collection's pending items.
func PendingBounds(c CollectionID) (lower, upper []byte) {
	return boundsIn(tablePending, c)
}

// NumberIn returns the number at the end of a key: of an item, or of a block of postings.
func NumberIn(key []byte) uint32 { return binary.BigEndian.Uint32(key[len(key)-4:]) }

// IndexPart is a table that is derived from items, and makes them searchable.
type IndexPart uint8

// The parts.
const (
	PartNone     IndexPart = 0
	PartTerms    IndexPart = tableTerms
	PartPostings IndexPart = tablePosting
	PartOlder    IndexPart = tableOlder
	PartRuns     IndexPart = tableRun
)

// ParseIndexKey returns the part to which key belongs, the collection, and the term or, of PartTerms and PartRuns, nil. Of other keys
// the part is PartNone.
func ParseIndexKey(key []byte) (part IndexPart, c CollectionID, term []byte) {
	const header = 1 + 4
	if len(key) <= header {
		return PartNone, 0, nil
	}
	part, c = IndexPart(key[0]), CollectionOf(key)
	switch {
	case part == PartTerms || part == PartRuns:
		return part, c, nil
	case part == PartPostings:
		return part, c, key[header:]
	case part == PartOlder && len(key) > header+5:
		return part, c, key[header : len(key)-5]
	}
	return PartNone, 0, nil
}
