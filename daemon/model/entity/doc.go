// Package entity is the data model of one group: items, the totals of their signals, decayed masses and the ranks
// derived from them, embeddings, hard negatives (items hidden by a user), the schema of a collection, the receipts
// of keyed writes, and the keys and records under which all of this is stored.
//
// The package is pure: no clock, no I/O, no goroutine, no map. Stored data consists of integers only, because
// compilers and architectures differ in floating-point results and the state must be equal on all members. A
// float64 appears only in a Score, which is returned and never stored. An embedding is stored as the bits that the
// client sent; the package does not compute with it.
//
// # Words
//
// A signal has a value: its own weight times the weight of its type. Both are in thousandths, so the value is in
// millionths. Its mass is that value times 2^(time/half-life): the older a signal, the smaller its mass. The sums
// of masses order items the same way at any moment. A score is a mass as seen at a moment: mass ·
// 2^-(now/half-life). A rank is an upper bound for an item's mass; the rank table lists items by it. For an item
// with few signals the rank is the mass itself. For an item with many it is the upper edge of a sixteenth of an
// octave, so that the item's rank key changes only when its mass has grown by about 4 %.
//
// # Tables (the first byte of every key; keys are big-endian, because they sort)
//
//	roster      01                                          -> membership roster
//	collection  02 | name                                   -> Collection
//	item        03 | collection u32 | id                    -> Item
//	row         04 | collection u32 | id                    -> Row
//	embedding   06 | collection u32 | id                    -> Embedding
//	hardneg     07 | collection u32 | length u16 | user | item -> HardNeg
//	receipt     08 | period u32 | hash of an idempotency key, 16 -> Receipt
//	receipts    09                                          -> Receipts
//	forgotten   0a                                          -> Forgotten
//	delivered   0a | origin of a chain of an outbox, 16     -> Delivered
//	features    0b                                          -> capabilities u64
//	rank        0c | collection u32 | rank, falling: exponent u64, mantissa u64 | id -> number u32, or empty
//	seen user   0d | fe | collection u32 | fingerprint, 4   -> empty, see UserFingerprint
//	note        0e | key of a receipt or a source           -> details of its refusals, see Details
//	index       10 | collection u32                         -> Index
//	number      11 | collection u32 | number u32            -> id
//	terms       12 | collection u32 | number u32            -> terms of the item
//	posting     13 | collection u32 | term                  -> number of its items, and the newest of them
//	older       14 | collection u32 | term | 0 | last u32   -> older items
//	pending     15 | collection u32 | number u32            -> what has changed, see column.Changes
//	interactions 18 | collection u32 | generation u32 | salted hash of a user, 16 -> numbers of items, see Interact
//	salt        19                                          -> Salt
//	generations 19 | collection u32                         -> Generations
//	codes       1a | collection u32 | number / 128, u32     -> block of codes, see package vector; derived
//	centres     1b | collection u32                         -> centres of the codes, see package vector
//	hub         20                                          -> Hub
//	event       21 | name of a cluster                      -> EventRow
//	history     22 | revision u64                           -> EventChange
//	source      2a | collection u32 | name                  -> Source
//	tombstone   2c | collection u32                         -> a deleted collection, see Collection.Tombstone
//	sweep       2d | collection u32                         -> its next key to be removed
//	deleted user 2e | hash of a user, 16                    -> DeletedUser
//	column      30 | collection u32 | block u32 | column, 16 -> values of items, see package index/column; derived
//	bounds      31 | collection u32 | column, 16 | group u32 -> lowest and highest value of each block; derived
//	status      32                                          -> which columns are complete; derived
//
// An id is the last part of its key or is preceded by its length, so it may contain any bytes, and ids sort by
// their bytes.
//
// An item has a rank key exactly if its row says that the item exists; the rank is that of the row. Older binaries
// stored ranks under 05, by whole sixteenths of an octave; apply replaces them. Ranks and numbers are derived from
// rows; a row has a number once the log uses the capability search. An empty row is not stored. A row
// or an embedding can exist without its item. A hard negative refers to an id, and remains when the item is
// deleted.
package entity
