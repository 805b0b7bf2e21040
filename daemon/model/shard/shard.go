// Package shard holds the decisions about sharded collections: in which shard an item is, which members hold copies of
// the shard, which log entries only the log has, and how the items of several shards are merged.
//
// All functions are pure, and every member gets the same results. Slots and the record of a placement never change:
// they say where the data is.
//
// Callers: apply (the placement in force), copies (what this member holds), reconfig (the next placement), and data (reads
// of sharded collections).
package shard

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// MaxCount is the maximum number of shards.
	MaxCount = 64
	// slots is the number of slots.
	slots = 256
	// maxCopies bounds the members in the record of one shard.
	maxCopies = 255
)

// SlotOf returns the slot of an item: the first byte of BLAKE3 over the length of the collection's name as a uvarint,
// the name, and the item's id. The name is entity.Collection.PlacementName.
func SlotOf(collection, id string) byte {
	var room [2 + 2*entity.MaxIDBytes]byte
	b := binary.AppendUvarint(room[:0], uint64(len(collection)))
	sum := blake3.Sum256(append(append(b, collection...), id...))
	return sum[0]
}

// Placement says which slots each shard has, and which members hold copies of it. The zero Placement has no shards.
type Placement struct {
	// Version is one more than that of the placement before; 0: there are no shards.
	Version uint64
	// Shards has shard N at N-1. Slots never move from one shard to another.
	Shards []Shard
}

// Shard is a range of slots.
type Shard struct {
	Last    byte             // the last slot; the first one follows that of the shard before
	Members []ident.MemberID // that hold a copy; ascending, at least one
	// First is the entry of the placement with which the shard began, or began again. A copy that has not applied it is of no
	// use. Zero: this placement, which is not in force yet.
	First ident.EntryID
	// From is an earlier entry after which the writes of the log count for a shard that was reset; zero: they count after First.
	From ident.EntryID
}

// Begin returns the entry at which a copy of the shard has no data. The log after it has all writes of the shard.
func (s Shard) Begin() ident.EntryID { return cmp.Or(s.From, s.First) }

// Begin returns the earliest entry at which a shard begins. There must be shards.
func (p Placement) Begin() ident.EntryID {
	return slices.MinFunc(p.Shards, func(a, b Shard) int { return cmp.Compare(a.Begin().Index, b.Begin().Index) }).Begin()
}

// LastLoss returns the index of the last reset that may have given up writes to a collection, or 0. created is the index of the
// entry that created the collection, or 0 if that is unknown.
func (p Placement) LastLoss(created uint64) (index uint64) {
	for _, s := range p.Shards {
		// A reset that keeps all writes begins where the shards that were never reset do.
		keptAll := slices.ContainsFunc(p.Shards, func(other Shard) bool { return other.From == ident.EntryID{} && other.First == s.From })
		if s.From.Index > created && !keptAll {
			index = max(index, s.First.Index)
		}
	}
	return index
}

// Discarded reports whether a reset has discarded what the entry at index wrote to a shard.
func (p Placement) Discarded(number int, index uint64) bool {
	from := p.Shards[number-1].From
	return from != ident.EntryID{} && index <= from.Index
}

// New returns the first placement: count shards of equal size, with copies on the given members. count is 1 to MaxCount,
// copies at least 1.
func New(count int, members []ident.MemberID, copies int) Placement {
	p := Placement{Version: 1, Shards: make([]Shard, count)}
	for i, held := range Place(make([][]ident.MemberID, count), members, copies) {
		p.Shards[i] = Shard{Last: byte((i+1)*slots/count - 1), Members: held}
	}
	return p
}

// Reset returns the placement after p in which a shard begins again on one member, because all its copies are lost. It keeps
// the writes that follow the entry base, after which the longest log begins.
func (p Placement) Reset(number int, on ident.MemberID, base ident.EntryID) Placement {
	p.Version++
	p.Shards = slices.Clone(p.Shards)
	s := &p.Shards[number-1]
	if base.Index < s.Begin().Index {
		base = s.Begin()
	}
	s.Members, s.First, s.From = []ident.MemberID{on}, ident.EntryID{}, base
	return p
}

// Of returns the number of the shard with a slot. There must be shards.
func (p Placement) Of(slot byte) int {
	i, _ := slices.BinarySearchFunc(p.Shards, slot, func(s Shard, slot byte) int { return int(s.Last) - int(slot) })
	return i + 1
}

// Slots returns the first and the last slot of a shard.
func (p Placement) Slots(number int) (first, last byte) {
	if number > 1 {
		first = p.Shards[number-2].Last + 1
	}
	return first, p.Shards[number-1].Last
}

// Members returns the members that hold a copy of a shard.
func (p Placement) Members(number int) []ident.MemberID { return p.Shards[number-1].Members }

// HeldBy returns the numbers of the shards of which a member holds a copy.
func (p Placement) HeldBy(m ident.MemberID) (numbers []int) {
	for i, s := range p.Shards {
		if slices.Contains(s.Members, m) {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// Holders returns the members that hold any shard, in ascending order.
func (p Placement) Holders() []ident.MemberID {
	var all []ident.MemberID
	for _, s := range p.Shards {
		all = append(all, s.Members...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Names names shards in a sentence: "shard 3", or "the shards 3, 5".
func Names(numbers []int) string {
	all := make([]string, len(numbers))
	for i, n := range numbers {
		all[i] = strconv.Itoa(n)
	}
	if len(all) == 1 {
		return "shard " + all[0]
	}
	return "the shards " + strings.Join(all, ", ")
}

// The record of a placement. uvarint is that of encoding/binary in its shortest form.
//
//	| 1 u8 | version uvarint | first | count uvarint | shard … |
//	first | term uvarint | index uvarint |
//	shard | last slot u8 | count uvarint | member uvarint … |
//
// Version 2 is written if shards have begun with different entries: each shard has its own first, at its end.
//
//	| 2 u8 | version uvarint | count uvarint | shard first … |
//
// Version 3 is written if a shard has a From, which follows its first in the same form. It needs ident.CapReset.
//
//	| 3 u8 | version uvarint | count uvarint | shard first from … |
const (
	recordVersion  = 1
	recordVersions = 2
	recordFrom     = 3
)

// Encode returns the record of p, which must be valid.
func (p Placement) Encode() []byte {
	first := p.Shards[0].First
	from := p.hasFrom()
	same := !from && !slices.ContainsFunc(p.Shards, func(s Shard) bool { return s.First != first })
	b := binary.AppendUvarint([]byte{recordVersions}, p.Version)
	if from {
		b[0] = recordFrom
	}
	if same {
		b[0] = recordVersion
		b = appendEntry(b, first)
	}
	b = binary.AppendUvarint(b, uint64(len(p.Shards)))
	for _, s := range p.Shards {
		b = binary.AppendUvarint(append(b, s.Last), uint64(len(s.Members)))
		for _, m := range s.Members {
			b = binary.AppendUvarint(b, uint64(m))
		}
		if !same {
			b = appendEntry(b, s.First)
		}
		if from {
			b = appendEntry(b, s.From)
		}
	}
	return b
}

func (p Placement) hasFrom() bool {
	return slices.ContainsFunc(p.Shards, func(s Shard) bool { return s.From != ident.EntryID{} })
}

func appendEntry(b []byte, id ident.EntryID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, id.Term), id.Index)
}

// Decode decodes what Encode wrote. Other bytes give an *entity.FormatError.
func Decode(b []byte) (Placement, error) {
	d := fields.MakeReader(b)
	version := d.Version(recordVersion, recordFrom)
	same := version == recordVersion
	p := Placement{Version: d.Uvarint()}
	var first ident.EntryID
	if same {
		first = readEntry(&d)
	}
	last, differ := -1, false
	for n := range d.AtMost(MaxCount, "shards", d.Count(1)) {
		s := Shard{Last: d.U8(), Members: readMembers(&d), First: first}
		if !same {
			s.First = readEntry(&d)
		}
		if version == recordFrom {
			s.From = readEntry(&d)
		}
		if int(s.Last) <= last {
			d.Failf("shard %d ends with slot %d, the one before it with slot %d", n+1, s.Last, last)
		}
		p.Shards = append(p.Shards, s)
		last, differ = int(s.Last), differ || s.First != p.Shards[0].First
	}
	switch {
	case p.Version == 0:
		d.Failf("placement number 0")
	case last != slots-1:
		d.Failf("the last slot is %d, expected %d", last, slots-1)
	case version == recordFrom && !p.hasFrom():
		d.Failf("version %d, although no shard was reset", recordFrom)
	case version == recordVersions && !differ:
		d.Failf("version %d, although all shards begin at one entry", recordVersions)
	}
	if err := d.End(); err != nil {
		return Placement{}, &entity.FormatError{Record: "placement", Detail: err.Error()}
	}
	return p, nil
}

func readEntry(d *fields.Reader) ident.EntryID {
	return ident.EntryID{Term: d.Uvarint(), Index: d.Uvarint()}
}

// readMembers reads the members of a shard: at least one, ascending.
func readMembers(d *fields.Reader) (members []ident.MemberID) {
	var last ident.MemberID
	for range d.AtMost(maxCopies, "copies", d.Count(1)) {
		m := ident.MemberID(d.Uvarint())
		if m <= last {
			d.Failf("member %d follows member %d", m, last)
		}
		members, last = append(members, m), m
	}
	if len(members) == 0 {
		d.Failf("a shard without copies")
	}
	return members
}
