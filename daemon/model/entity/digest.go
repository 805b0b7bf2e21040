package entity

import "fmt"

// DigestVersion is the version of the list of sums below. Members compare only digests of the same version, so a
// table can be added to the list at any time if the version is raised.
const DigestVersion = 5

// The sums of a state's digest: one for each primary table, and two for receipts, which are deleted a whole period
// at a time.
const (
	SumRoster      = iota
	SumCollections // with the tombstones and sweeps of deleted ones, and the tombstones of users
	SumItems
	SumRows
	SumEmbeddings
	SumHardNegs
	SumReceiptsEven // of the periods with even numbers, of which one is live
	SumReceiptsOdd
	SumReceiptCounts
	SumDelivered    // operations of outboxes
	SumFeatures     // and the placement of shards
	SumIndexes      // and the centres of embeddings
	SumInteractions // with their generations, the salt and the aliases of items
	SumEvents       // of clusters of a fleet
	SumPending

	Sums // number of sums
)

// SumOf returns the index of the sum that includes the pair under key; ok is false for a derived pair.
func SumOf(key []byte) (sum int, ok bool) {
	if len(key) == 0 {
		return 0, false
	}
	switch key[0] {
	case tableRoster:
		return SumRoster, true
	case tableCollection, tableSource, tableTombstone, tableSweep, tableDeletedUser:
		return SumCollections, true
	case tableItem:
		return SumItems, true
	case tableRow:
		return SumRows, true
	case tableEmbedding:
		return SumEmbeddings, true
	case tableHardNeg:
		return SumHardNegs, true
	case tableReceipt:
		if len(key) < receiptHeader {
			return SumReceiptsEven, true
		}
		return SumOfReceipts(uint32(key[receiptHeader-1])), true
	case tableReceipts:
		return SumReceiptCounts, true
	case tableDelivered:
		return SumDelivered, true
	case tableFeatures, tablePlacement:
		return SumFeatures, true
	case tableIndex, tableCentres:
		return SumIndexes, true
	case tableInteractions, tableGenerations, tableAlias:
		return SumInteractions, true
	case tableHub, tableEvent:
		return SumEvents, true
	case tablePending:
		return SumPending, true
	}
	return 0, false
}

// receiptHeader is the length of a receipt's key before the hash: the table and the period.
const receiptHeader = 1 + 4

// SumOfReceipts returns the index of the sum for the receipts of a period.
func SumOfReceipts(period uint32) int { return SumReceiptsEven + int(period&1) }

// SumName describes a sum.
func SumName(sum int) string {
	switch sum {
	case SumRoster:
		return "roster"
	case SumCollections:
		return "collections"
	case SumItems:
		return "items"
	case SumRows:
		return "rows"
	case SumEmbeddings:
		return "embeddings"
	case SumHardNegs:
		return "hard negatives"
	case SumReceiptsEven, SumReceiptsOdd:
		return "receipts"
	case SumReceiptCounts:
		return "counts of receipts"
	case SumDelivered:
		return "what outboxes delivered"
	case SumFeatures:
		return "features and placement"
	case SumIndexes:
		return "indexes"
	case SumInteractions:
		return "interactions"
	case SumEvents:
		return "events"
	case SumPending:
		return "pending items"
	}
	return fmt.Sprintf("sum %d", sum)
}

// IsRow reports whether key is that of a row, and returns its collection and id.
func IsRow(key []byte) (c CollectionID, id []byte, ok bool) {
	const header = 1 + 4
	if len(key) <= header || key[0] != tableRow {
		return 0, nil, false
	}
	return CollectionOf(key), key[header:], true
}

// IsRank reports whether key is a rank key, which is derived from a row.
func IsRank(key []byte) bool { return len(key) > 0 && key[0] == tableRank }
