package entity

import (
	"encoding/binary"
	"math"
)

// The tables. The meaning of a number never changes; 0x00 belongs to package state.
const (
	tableRoster     = 0x01
	tableCollection = 0x02
	tableItem       = 0x03
	tableRow        = 0x04
	tableFormerRank = 0x05 // by bucket of mass; empty once a Machine has opened the state
	tableEmbedding  = 0x06
	tableHardNeg    = 0x07
	tableReceipt    = 0x08
	tableReceipts   = 0x09
	tableDelivered  = 0x0a
	tableFeatures   = 0x0b
	tableRank       = 0x0c
	tableVoid       = 0x0d // not part of the digest: members keep logs of different lengths
	tableNote       = 0x0e // not part of the digest: versions word details differently

	tableIndex   = 0x10
	tableNumber  = 0x11
	tableTerms   = 0x12
	tablePosting = 0x13
	tableOlder   = 0x14
	tablePending = 0x15
	tableRun     = 0x16

	tableInteractions = 0x18
	tableGenerations  = 0x19 // and the salt
	tableCodes        = 0x1a
	tableCentres      = 0x1b
	tableAlias        = 0x1e

	// Of the event hub.
	tableHub         = 0x20
	tableEvent       = 0x21
	tableEventChange = 0x22 // history; not part of the digest: it is deleted as ranges
)

// tablePlacement is the table of the placement of shards.
const tablePlacement = 0x28

// tableSource is the table of the positions of sources.
const tableSource = 0x2a

// BulkyTables returns the tables with large values that signals do not change, ascending.
func BulkyTables() []byte { return []byte{tableItem, tableEmbedding, tableTerms, tableColumnBlocks} }

// PlacementKey returns the one key of the placement of shards.
func PlacementKey() []byte { return []byte{tablePlacement} }

// AllBounds returns the half-open range of all keys of these tables, and of tables added later.
func AllBounds() (lower, upper []byte) { return []byte{tableRoster}, nil }

// rankHeader is the length of a rank key before its id.
const rankHeader = 1 + 4 + 8 + 8

// RosterKey returns the one key of the roster.
func RosterKey() []byte { return []byte{tableRoster} }

// FeaturesKey returns the key of the capabilities that the log has used: u64, little-endian.
func FeaturesKey() []byte { return []byte{tableFeatures} }

// CollectionKey returns the key of the collection called name.
func CollectionKey(name string) []byte { return append([]byte{tableCollection}, name...) }

// CollectionBounds returns the half-open range of all collections' keys.
func CollectionBounds() (lower, upper []byte) {
	return bounds(tableCollection)
}

// CollectionName returns the name in a collection's key.
func CollectionName(key []byte) string { return string(key[1:]) }

// AppendItemKey appends the key of an item's document.
func AppendItemKey[ID string | []byte](b []byte, c CollectionID, id ID) []byte {
	return append(appendPrefix(b, tableItem, c), id...)
}

// AppendRowKey appends the key of an item's row.
func AppendRowKey[ID string | []byte](b []byte, c CollectionID, id ID) []byte {
	return append(appendPrefix(b, tableRow, c), id...)
}

// AppendEmbeddingKey appends the key of an item's embedding.
func AppendEmbeddingKey[ID string | []byte](b []byte, c CollectionID, id ID) []byte {
	return append(appendPrefix(b, tableEmbedding, c), id...)
}

// AppendHardNegPrefix appends the common prefix of the keys of a user's hard negatives. No other key has it.
func AppendHardNegPrefix(b []byte, c CollectionID, user string) []byte {
	b = appendPrefix(b, tableHardNeg, c)
	b = binary.BigEndian.AppendUint16(b, uint16(len(user))) // at most MaxIDBytes
	return append(b, user...)
}

// HardNegBounds returns the half-open range of the keys that have a prefix of AppendHardNegPrefix.
func HardNegBounds(prefix []byte) (lower, upper []byte) {
	last := len(prefix) - 1
	for prefix[last] == 0xff { // The table is below that.
		last--
	}
	return prefix, append(prefix[:last:last], prefix[last]+1)
}

// AppendHardNegKey appends the key of a user's hard negative about an item.
func AppendHardNegKey[ID string | []byte](b []byte, c CollectionID, user string, item ID) []byte {
	return append(AppendHardNegPrefix(b, c, user), item...)
}

// AppendReceiptKey appends the key of the receipt of an idempotency key that was first used in period.
func AppendReceiptKey(b []byte, period uint32, key [16]byte) []byte {
	return append(binary.BigEndian.AppendUint32(append(b, tableReceipt), period), key[:]...)
}

// ParseReceiptKey returns the parts of the key of a receipt, or false for any other key.
func ParseReceiptKey(key []byte) (period uint32, hash [16]byte, ok bool) {
	if len(key) != receiptHeader+len(hash) || key[0] != tableReceipt {
		return 0, hash, false
	}
	return binary.BigEndian.Uint32(key[1:]), [16]byte(key[receiptHeader:]), true
}

// ReceiptBounds returns the half-open range of the keys of all receipts of the periods in [from, to).
func ReceiptBounds(from, to uint32) (lower, upper []byte) {
	return binary.BigEndian.AppendUint32([]byte{tableReceipt}, from), binary.BigEndian.AppendUint32([]byte{tableReceipt}, to)
}

// ReceiptsKey returns the one key of the Receipts.
func ReceiptsKey() []byte { return []byte{tableReceipts} }

// AppendRankKey appends the key of an item's rank. Keys sort by rank, highest first, then by id.
func AppendRankKey[ID string | []byte](b []byte, c CollectionID, rank Mass, id ID) []byte {
	exp := rank.Exp
	if rank.Mant == 0 {
		exp = math.MinInt64 // below all others
	}
	b = appendPrefix(b, tableRank, c)
	b = binary.BigEndian.AppendUint64(b, falling(uint64(exp)))
	b = binary.BigEndian.AppendUint64(b, ^rank.Mant)
	return append(b, id...)
}

// ParseRankKey returns the parts of a rank key; id is a part of key.
func ParseRankKey(key []byte) (rank Mass, id []byte, err error) {
	if len(key) <= rankHeader || key[0] != tableRank {
		return Mass{}, nil, &FormatError{Record: "rank key", Detail: "it has no id or is of another table"}
	}
	rank = Mass{Exp: int64(falling(binary.BigEndian.Uint64(key[5:]))), Mant: ^binary.BigEndian.Uint64(key[13:])}
	if rank == (Mass{Exp: math.MinInt64}) {
		rank = Mass{}
	} else if rank.Mant>>63 == 0 {
		return Mass{}, nil, &FormatError{Record: "rank key", Detail: "it has a mantissa without its top bit"}
	}
	return rank, key[rankHeader:], nil
}

// FormerRankBounds returns the half-open range of the rank keys that older binaries wrote.
func FormerRankBounds() (lower, upper []byte) {
	return bounds(tableFormerRank)
}

// RowsAfter returns the half-open range of the keys of a collection's rows whose ids sort after id; empty: of all.
func RowsAfter(c CollectionID, id string) (lower, upper []byte) {
	lower = AppendRowKey(nil, c, id)
	if id != "" {
		lower = append(lower, 0)
	}
	return lower, after(tableRow, c)
}

// after returns the first key after those of a collection in a table whose keys begin with the collection.
func after(table byte, c CollectionID) []byte {
	if c == ^CollectionID(0) {
		return []byte{table + 1}
	}
	return binary.BigEndian.AppendUint32([]byte{table}, uint32(c)+1)
}

// RowBounds returns the half-open range of the keys of all rows.
func RowBounds() (lower, upper []byte) { return bounds(tableRow) }

// RankBounds returns the half-open range of the rank keys of a collection.
func RankBounds(c CollectionID) (lower, upper []byte) {
	return boundsIn(tableRank, c)
}

// DataKind is the kind of data in a pair of the state.
type DataKind uint8

// The kinds that clients see, in the order of their keys.
const (
	DataOther      DataKind = 0
	DataCollection DataKind = tableCollection
	DataItem       DataKind = tableItem
	DataRow        DataKind = tableRow
	DataEmbedding  DataKind = tableEmbedding
	DataHardNeg    DataKind = tableHardNeg
)

// DataInteractions are the interactions of users. Their keys come after those of the kinds above, and ParseDataKey does not know them.
const DataInteractions DataKind = tableInteractions

// Bounds returns the half-open range of a collection's keys of this kind, which is not DataCollection. Neither bound is a key.
func (k DataKind) Bounds(c CollectionID) (lower, upper []byte) {
	return boundsIn(byte(k), c)
}

// ParseDataKey returns the parts of a key: the collection, except for DataCollection, whose name is in the key, the item,
// and the user of a hard negative. Other keys are DataOther.
func ParseDataKey(key []byte) (kind DataKind, c CollectionID, item, user string) {
	const header = 1 + 4
	if len(key) == 0 {
		return DataOther, 0, "", ""
	}
	switch kind = DataKind(key[0]); {
	case kind == DataCollection:
		return kind, 0, "", ""
	case len(key) <= header:
	case kind == DataItem, kind == DataRow, kind == DataEmbedding:
		return kind, CollectionOf(key), string(key[header:]), ""
	case kind == DataHardNeg && len(key) > header+2:
		rest := key[header+2:]
		if n := int(binary.BigEndian.Uint16(key[header:])); n <= len(rest) {
			return kind, CollectionOf(key), string(rest[n:]), string(rest[:n])
		}
	}
	return DataOther, 0, "", ""
}

// VoidSpanKey returns the key of the VoidSpan.
func VoidSpanKey() []byte { return []byte{tableVoid} }

// AppendVoidKey appends the key of the void records of a log entry.
func AppendVoidKey(b []byte, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, tableVoid), index)
}

// VoidBounds returns the half-open range of the keys of the void records of the entries in [from, to).
func VoidBounds(from, to uint64) (lower, upper []byte) {
	return AppendVoidKey(nil, from), AppendVoidKey(nil, to)
}

// VoidIndex returns the index of the log entry in a key of its void records.
func VoidIndex(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) }

// falling maps a signed number to an unsigned one in the opposite order, and back.
func falling(v uint64) uint64 { return ^(v ^ 1<<63) }

// appendPrefix appends what all keys of a collection in a table begin with.
func appendPrefix(b []byte, table byte, c CollectionID) []byte {
	return binary.BigEndian.AppendUint32(append(b, table), uint32(c))
}

// CollectionOf returns the collection in a key of a table that is ordered by collections.
func CollectionOf(key []byte) CollectionID { return CollectionID(binary.BigEndian.Uint32(key[1:])) }

// bounds returns the range of all keys of a table.
func bounds(table byte) (lower, upper []byte) { return []byte{table}, []byte{table + 1} }

// boundsIn returns the range of the keys of a collection in a table.
func boundsIn(table byte, c CollectionID) (lower, upper []byte) {
	return appendPrefix(nil, table, c), after(table, c)
}
