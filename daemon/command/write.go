package command

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// DefaultCollection is the collection of records that do not name one.
const DefaultCollection = "default"

// Write is one request of a client: records that are applied or refused one by one, with one response.
type Write struct {
	// Key makes a repeated write with the same key take effect once. nil: none.
	Key     *Key
	Records []Record
	// OtherKeys are the keys of the write and of its records with other secrets of the client. Most writes have none.
	OtherKeys OtherKeys
}

// Record is a Signal, an Item, an Embedding, a HardNeg, a Delete, a Collection, a Totals, an Interaction, or one of these as
// a Keyed; or an Outbox, an OutboxForget, an Index or Centres, which only members send; or an Event, an EventTrim or an
// EventForget.
type Record interface {
	append(b []byte) []byte
}

// Keyed is a record with an idempotency key of its own.
type Keyed struct {
	Key Key
	Record
}

// Signal is one observation of a user and an item. Package record validates it; apply validates it again, because a
// signal cannot be undone.
type Signal struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	Type       string
	User       string // may be empty
	Milli      uint64 // weight in thousandths
	// At is the Unix time in milliseconds, possibly long ago; 0 means the stamp of the entry. Convert a time given
	// by a client with ObservedAt.
	At int64
}

// ObservedAt returns the At of a signal that was observed at ms: ms itself, but 1 for 0, because 0 means the stamp
// of the entry.
func ObservedAt(ms int64) int64 {
	if ms == 0 {
		return 1
	}
	return ms
}

// Item creates an item or replaces it completely.
type Item struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	ID         string
	Attrs      []byte // a JSON object in the canonical form, which responses repeat
	// Created, unless it is 0, is the entity.Item.Created of an item that does not exist yet. It must be negative.
	Created int64
}

// Embedding replaces the embedding of an item, which need not exist.
type Embedding struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	Vector     []byte // IEEE 754 binary32 each, little-endian
}

// HardNeg hides an item from a user, or shows it again. Neither the item nor the user need exist.
type HardNeg struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	User       string
	Hide       bool
	// At is the Unix time in milliseconds at which the original of a restored or copied record was written; 0: the record is new.
	// It is compared with the deletions of the user, and needs the capability applied.
	At int64
	// KeepsTime stores At as the time of the hard negative, so that a deletion that arrives later can tell whether
	// it came first. It needs the capability dated.
	KeepsTime bool
}

// Delete deletes an item with its totals and its embedding, as far as they exist.
type Delete struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	ID         string
	// KeepsActivity deletes only the item. Its totals, its embedding and its places in histories count again if it returns.
	KeepsActivity bool
}

// Index makes members index items that are pending, at most Most of them. It takes effect before the other records of
// its entry; if an entry has several, only the largest number counts.
type Index struct{ Most uint64 }

// DeleteUser deletes what a collection stores about a user: their interactions and their hard negatives.
type DeleteUser struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	User       string

	// These need the capability applied, and determine which later records the tombstone of the user holds back.
	At         int64 // the Unix time in milliseconds of a deletion that was copied; 0: the stamp of the entry
	Everywhere bool  // the tombstone holds in all collections, including those that are restored later

	// KeepsLater makes this a dated deletion, which removes only what the user did up to At. It leaves a tombstone even
	// if the collection is missing, and needs the capability dated.
	KeepsLater bool
}

// Collection declares a collection, or changes its schema.
type Collection struct {
	Name   string // empty is DefaultCollection; decoding always gives a name
	Schema entity.Schema
	// Sharded makes a sharded collection if there is none. An existing collection must be sharded then; without it,
	// the collection stays what it is.
	Sharded bool
}

// Totals replaces the totals of an item's signals, which were counted in another cluster.
type Totals struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Item       string
	Types      []SignalTotal // each type once
}

// SignalTotal is the sum of the signals of one type.
type SignalTotal struct {
	Type  string
	Count uint64
	Milli uint64 // the sum of their weights, in thousandths
	At    int64  // Unix time in milliseconds at which one signal of this weight would have the same score
	// Mantissa makes that score exact, see entity.Collection.Refine; 0: there is none. It needs the capability manage.
	Mantissa uint64
}

// A payload. Integers are little-endian, uvarint and svarint (zigzag) are those of encoding/binary in
// their shortest form, a text is its length as uvarint and its bytes.
//
//	payload | kind u8 | version u8 | body |
//	writes  | stamp u64 | count uvarint | write … |          kind 1, version 1
//	roster  | the record of package membership |             kind 2, version 1
//
//	write   | length uvarint, of the rest | flags uvarint | key, if flag 1 | others, if flag 8 | count uvarint | record … |
//	key     | hash 16 | body 16 |
//	others  | count uvarint | key … | count uvarint | other … |, not both 0; they need the capability secrets
//	other   | hash 16, of the key of a record | hash 16, with another secret |, in ascending order
//	record  | kind u8, + 128 with a key | key, if so | fields |
//
//	signal     1 | collection | item | type | user | weight uvarint, milli | at svarint, Unix ms |
//	item       2 | collection | id | attributes |
//	embedding  3 | collection | item | vector, f32 … |
//	hardneg    4 | collection | item | user | op u8: 0 unhide, 1 hide |
//	delete     5 | collection | id |
//	collection 6 | collection | half-life uvarint, ms | dimension uvarint |
//	             | count uvarint | type … | count uvarint | attribute … | search, if flag 2^16 |
//	outbox     7 | origin 16 | owner 16 | first uvarint | before 16 | count uvarint, not 0 | op … |
//	forget     8 | before u64, a stamp |
//	index      9 | most uvarint, not 0 |
//	deleteuser 10 | collection | user |
//	event     11 | condition | id uvarint | seq uvarint | numbering | length uvarint, an event of package entity |
//	trim      12 | history uvarint | settled uvarint |
//	forget    13 | condition | tombstone u8 | cluster |
//	sharded   14 | as collection |
//	totals    16 | collection | item | count uvarint | total … |
//	interaction 17 | collection | item | salt 16 | user 16 | at svarint, Unix ms |
//	timed interaction 18 | as interaction | observed svarint, Unix ms | meaning u8 | signal type |
//	centres   19 | collection | length uvarint, centres of package vector |
//	timed hardneg 27 | as hardneg | at svarint, Unix ms, not 0 |
//	timed deleteuser 28 | as deleteuser | at svarint, Unix ms | everywhere u8 |, not both 0
//	total      | type | count uvarint | weight uvarint, milli | at svarint, Unix ms |
//	type       | weight uvarint, milli | name |
//	attribute  | type u8 | name |
//	search     | language | popularity uvarint | count uvarint | field … |
//	field      | weight uvarint | name |
//	op         | stamp u64 | write: records of the kinds 1 and 4 alone |
//	condition  | 0 u8, or 1 u8 and a revision uvarint |
//
// Flags of a collection are added to its dimension, which is at most 4096. Flag 2^13 says that the
// collection stores no interactions of users. Both flags need the capability search.
// A collection of length 0 is DefaultCollection. Between members a write is sent without its length, as
// EncodeWrite returns it.
const (
	writesVersion  = 1
	rosterVersion  = 1
	featureVersion = 1
	checkVersion   = 1

	placementVersion = 1

	writesHeader = 2 + 8

	writeKeyed     = 1
	writeOtherKeys = 8

	schemaNoInteractions = 1 << 13
	schemaExtras         = 1 << 14 // optional settings end the record, see entity.Schema.Extras
	schemaSearched       = 1 << 16
)

// EncodeWrite returns the encoding of w, for EncodeWrites. For frequent use, a Builder is faster.
func EncodeWrite(w Write) []byte {
	var b Builder
	for _, r := range w.Records {
		if k, ok := r.(Keyed); ok {
			b.Add(k.Record)
			b.keyLast(k.Key)
		} else {
			b.Add(r)
		}
	}

	w.OtherKeys.OfRecords = slices.Clone(w.OtherKeys.OfRecords)
	return withOtherKeys(b.finish(w.Key), w.OtherKeys)
}

// EncodeSignal is EncodeWrite of a single signal.
func EncodeSignal(s Signal) []byte {
	var b Builder
	b.Signal(s)
	return b.Bytes()
}

func (s Signal) append(b []byte) []byte {
	b = appendCollection(append(b, byte(RecordSignal)), s.Collection)
	b = appendText(b, s.Item)
	b = appendText(b, s.Type)
	b = appendText(b, s.User)
	b = binary.AppendUvarint(b, s.Milli)
	return binary.AppendVarint(b, s.At)
}

func (i Item) append(b []byte) []byte {
	if i.Created == 0 {
		b = append(b, byte(RecordItem))
	} else {
		b = binary.AppendVarint(append(b, byte(RecordAgedItem)), i.Created)
	}

	b = appendCollection(b, i.Collection)
	b = appendText(b, i.ID)
	return appendText(b, i.Attrs)
}

func (e Embedding) append(b []byte) []byte {
	b = appendCollection(append(b, byte(RecordEmbedding)), e.Collection)
	b = appendText(b, e.Item)
	return appendText(b, e.Vector)
}

func (h HardNeg) kind() RecordKind {
	if h.KeepsTime {
		return RecordDatedHardNeg
	}
	if h.At != 0 {
		return RecordTimedHardNeg
	}
	return RecordHardNeg
}

func (h HardNeg) append(b []byte) []byte {
	b = appendCollection(append(b, byte(h.kind())), h.Collection)
	b = appendText(b, h.Item)
	b = appendText(b, h.User)
	b = fields.AppendBool(b, h.Hide)
	if h.kind() != RecordHardNeg {
		b = binary.AppendVarint(b, h.At)
	}
	return b
}

func (d Delete) append(b []byte) []byte {
	kind := RecordDelete
	if d.KeepsActivity {
		kind = RecordWithdraw
	}
	b = appendCollection(append(b, byte(kind)), d.Collection)
	return appendText(b, d.ID)
}

func (x Index) append(b []byte) []byte {
	return binary.AppendUvarint(append(b, byte(RecordIndex)), x.Most)
}

func (d DeleteUser) kind() RecordKind {
	if d.KeepsLater {
		return RecordDatedDeleteUser
	}
	if d.At != 0 || d.Everywhere {
		return RecordTimedDeleteUser
	}
	return RecordDeleteUser
}

func (d DeleteUser) append(b []byte) []byte {
	b = appendCollection(append(b, byte(d.kind())), d.Collection)
	b = appendText(b, d.User)
	if d.kind() != RecordDeleteUser {
		b = fields.AppendBool(binary.AppendVarint(b, d.At), d.Everywhere)
	}
	return b
}

func (c Collection) append(b []byte) []byte {
	kind := RecordCollection
	if c.Sharded {
		kind = RecordSharded
	}
	b = appendCollection(append(b, byte(kind)), c.Name)
	b = binary.AppendUvarint(b, uint64(c.Schema.HalfLife.Milliseconds()))
	dimension := uint64(c.Schema.Dimension)
	if c.Schema.Search != nil {
		dimension |= schemaSearched
	}
	if c.Schema.NoInteractions {
		dimension |= schemaNoInteractions
	}
	extras := c.Schema.Extras()
	if extras != nil {
		dimension |= schemaExtras
	}
	b = binary.AppendUvarint(b, dimension)
	b = binary.AppendUvarint(b, uint64(len(c.Schema.Types)))
	for _, t := range c.Schema.Types {
		b = appendText(binary.AppendUvarint(b, t.Milli), t.Name)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Schema.Attributes)))
	for _, a := range c.Schema.Attributes {
		b = appendText(append(b, byte(a.Type)), a.Name)
	}
	if s := c.Schema.Search; s != nil {
		b = appendText(b, s.Language)
		b = binary.AppendUvarint(b, uint64(s.Popularity))
		b = binary.AppendUvarint(b, uint64(len(s.Fields)))
		for _, f := range s.Fields {
			b = appendText(binary.AppendUvarint(b, uint64(f.Weight)), f.Name)
		}
	}
	return append(b, extras...)
}

func (t Totals) append(b []byte) []byte {
	kind := RecordTotals
	for _, s := range t.Types {
		if s.Mantissa != 0 {
			kind = RecordExactTotals
		}
	}
	b = appendCollection(append(b, byte(kind)), t.Collection)
	b = binary.AppendUvarint(appendText(b, t.Item), uint64(len(t.Types)))
	for _, s := range t.Types {
		b = binary.AppendUvarint(appendText(b, s.Type), s.Count)
		b = binary.AppendVarint(binary.AppendUvarint(b, s.Milli), s.At)
		if kind == RecordExactTotals {
			b = binary.LittleEndian.AppendUint64(b, s.Mantissa)
		}
	}
	return b
}

func appendCollection(b []byte, name string) []byte {
	if name == DefaultCollection {
		name = ""
	}
	return appendText(b, name)
}

func appendText[S string | []byte](b []byte, s S) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// EncodeWrites returns the payload of an entry with these writes, each encoded by EncodeWrite. stamp is the time
// of the entry, and of every signal in it without its own time.
func EncodeWrites(stamp ident.Stamp, writes [][]byte) []byte {
	size := writesHeader + binary.MaxVarintLen64
	for _, w := range writes {
		size += binary.MaxVarintLen32 + len(w)
	}
	b := append(make([]byte, 0, size), byte(KindWrites), writesVersion)
	b = binary.LittleEndian.AppendUint64(b, uint64(stamp))
	b = binary.AppendUvarint(b, uint64(len(writes)))
	for _, w := range writes {
		b = binary.AppendUvarint(b, uint64(len(w)))
		b = append(b, w...)
	}
	return b
}

// EncodeRoster returns the payload of an entry that replaces the roster by r, if no role changes. (A roster in
// which a role changes is the context of a configuration change, without a kind.)
func EncodeRoster(r membership.Roster) []byte {
	return append([]byte{byte(KindRoster), rosterVersion}, r.Encode()...)
}

// EncodeFeature returns the payload of an entry that names capabilities which the log uses from there on.
//
//	feature | 4 u8 | 1 u8 | capabilities u64, little-endian |
func EncodeFeature(c ident.Capabilities) []byte {
	return binary.LittleEndian.AppendUint64([]byte{byte(KindFeature), featureVersion}, uint64(c))
}

// EncodeProbe returns the payload of an entry whose only purpose is to be stored. It activates no features, so every
// release applies it without any effect.
func EncodeProbe() []byte { return EncodeFeature(0) }

// EncodeCheck returns the payload of an entry at which members compare their states:
//
//	0      1         2         10
//	+------+---------+---------+
//	| kind | version | trusted |
//	| u8   | u8      | u64     |
//	+------+---------+---------+
//
// Little-endian. trusted is the member whose digest an operator has declared to be right; 0: the majority's digest
// is.
func EncodeCheck(trusted ident.MemberID) []byte {
	return binary.LittleEndian.AppendUint64([]byte{byte(KindCheck), checkVersion}, uint64(trusted))
}

// EncodePlacement returns the payload of an entry that replaces the placement of shards by the one with the given record.
func EncodePlacement(record []byte) []byte {
	return append([]byte{byte(KindPlacement), placementVersion}, record...)
}
