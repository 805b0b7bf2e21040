package entity

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// With the capability finding, the record of a user's interactions has their times and meanings.
//
//	| 2 u8 | interaction … |
//	interaction | number or alias u32 | 4 × time in Unix milliseconds + meaning u48 |
//
// Little-endian; the latest interaction comes first.
const (
	interactionsTimed = 2

	timedBytes      = numberBytes + 6
	lastInteraction = 1<<46 - 1
)

// Interaction is what is known about a user and an item.
type Interaction struct {
	Item    uint32 // its number, or its alias
	At      int64  // Unix time in milliseconds, from 1; 0: the record has no times
	Meaning Meaning
}

// Interactions is a valid record of a user's interactions. The zero value is empty.
type Interactions struct {
	all  []byte
	size int // of one
}

// ReadInteractions checks a record, of which the result is a part. Other bytes give a *FormatError.
func ReadInteractions(b []byte) (Interactions, error) {
	d := fields.MakeReader(b)
	size := numberBytes
	if d.Version(interactionsVersion, interactionsTimed) == interactionsTimed {
		size = timedBytes
	}
	if n := d.Len(); n == 0 || n%size != 0 || n > MaxInteractions*size {
		d.Failf("%d bytes of numbers", n)
	}
	all := d.Rest()
	if err := finish(&d, "interactions"); err != nil {
		return Interactions{}, err
	}
	return Interactions{all, size}, nil
}

// Empty reports whether r has no interaction.
func (r Interactions) Empty() bool { return len(r.all) == 0 }

// First returns the latest interaction of r, which is not empty.
func (r Interactions) First() Interaction {
	x := Interaction{Item: binary.LittleEndian.Uint32(r.all)}
	if r.size == timedBytes {
		v := binary.LittleEndian.Uint64(r.all[timedBytes-8:]) >> 16
		x.At, x.Meaning = int64(v>>2), Meaning(v&3)
	}
	return x
}

// Rest returns r without its first interaction.
func (r Interactions) Rest() Interactions { return Interactions{r.all[r.size:], r.size} }

func (x Interaction) append(b []byte) []byte {
	v := uint64(x.At)<<2 | uint64(x.Meaning)
	b = binary.LittleEndian.AppendUint32(b, x.Item)
	return binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint32(b, uint32(v)), uint16(v>>32))
}

// replaces reports whether x replaces an interaction with the same item that arrived before it. That an item was merely seen
// says less than any other signal; otherwise the later one holds.
func (x Interaction) replaces(was Interaction) bool {
	if (x.Meaning == Seen) != (was.Meaning == Seen) {
		return was.Meaning == Seen
	}
	return x.At >= was.At
}

// InteractAt returns the record b with the interaction x, in the order of their times; of equal ones, x comes first. b is not
// changed; nil: the user has no interactions yet. If b has no times, its interactions get the time began. The record keeps at
// most MaxInteractions items. Error: *FormatError.
func InteractAt(b []byte, x Interaction, began int64) (next []byte, changed bool, err error) {
	all, err := timed(b, min(max(began, 1), lastInteraction))
	if err != nil {
		return nil, false, err
	}
	x.At = min(max(x.At, 1), lastInteraction)
	at := func(offset int) Interaction { return Interactions{all[offset:], timedBytes}.First() }
	place := 0
	for place < len(all) && at(place).At > x.At {
		place += timedBytes
	}
	drop := 0
	for drop < len(all) && binary.LittleEndian.Uint32(all[drop:]) != x.Item {
		drop += timedBytes
	}
	known := drop < len(all)
	if known && (!x.replaces(at(drop)) || drop == place && at(drop) == x) {
		return b, false, nil
	}
	next = append(append(make([]byte, 0, 1+len(all)+timedBytes), interactionsTimed), all[:place]...)
	next = append(x.append(next), all[place:]...)
	switch {
	case known && drop >= place:
		drop += timedBytes
	case known:
	case len(all) == MaxInteractions*timedBytes:
		drop = expendable(next[1:])
	default:
		return next, true, nil
	}
	return slices.Delete(next, 1+drop, 1+drop+timedBytes), true, nil
}

// timed returns the interactions of a record in the form that has times.
func timed(b []byte, began int64) (all []byte, err error) {
	if b == nil {
		return nil, nil
	}
	r, err := ReadInteractions(b)
	if err != nil || r.size == timedBytes {
		return r.all, err
	}
	for ; !r.Empty(); r = r.Rest() {
		all = Interaction{Item: r.First().Item, At: began}.append(all)
	}
	return all, nil
}

// expendable returns the offset of the interaction that a full record loses: the oldest one. But items that were merely seen
// take at most half of the record from the others, so that impressions do not push out what a user likes.
func expendable(all []byte) int {
	seen, oldest := 0, 0
	for r := (Interactions{all, timedBytes}); !r.Empty(); r = r.Rest() {
		if r.First().Meaning == Seen {
			seen, oldest = seen+1, len(all)-len(r.all)
		}
	}
	if seen > MaxInteractions/2 {
		return oldest
	}
	return len(all) - timedBytes
}
