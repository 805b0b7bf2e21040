package entity

import (
	"encoding/binary"
	"iter"

	"github.com/tidaldb/tidal/daemon/fields"
)

// With the finding capability, a user's interaction record includes timestamps and meanings.
//
//	| 2 u8 | interaction … |
//	interaction | number or alias u32 | 4 × time in Unix milliseconds + meaning u48 |
//
// Values are little-endian, and interactions are ordered newest first. Arrivals may follow (see
// AppendArrival). See interactionsRepeated for records that also count repeats.
const (
	interactionsTimed = 2

	timedBytes      = numberBytes + 6
	lastInteraction = 1<<46 - 1
)

// Interaction records a user's interaction with an item.
type Interaction struct {
	Item    uint32 // its number, or its alias
	At      int64  // Unix milliseconds; 0 if the record has no timestamps
	Meaning Meaning
}

// Interactions is a valid record of a user's interactions. The zero value is empty.
type Interactions struct {
	all  []byte
	size int // bytes per interaction
}

// ReadInteractions validates record b and merges its arrivals. The result may alias b. Errors are of type
// *FormatError.
func ReadInteractions(b []byte) (Interactions, error) {
	b, err := mergeArrivals(b, false)
	if err != nil {
		return Interactions{}, err
	}
	interactions, _, err := readOrdered(b)
	return interactions, err
}

// readOrdered validates a record that has no arrivals.
func readOrdered(b []byte) (interactions, repeats Interactions, _ error) {
	d := fields.MakeReader(b)
	version := d.Version(interactionsVersion, interactionsRepeated)
	size := timedBytes
	if version == interactionsVersion {
		size = numberBytes
	}

	n := d.Len()
	if version == interactionsRepeated {
		low, high := d.U8(), d.U8()
		n = size * (int(high)<<8 | int(low))
		if rest := d.Len() - n; rest <= 0 || rest%size != 0 || rest > MaxRepeats*size {
			d.Failf("%d bytes of repeats", rest)
		}
	}
	if n == 0 || n%size != 0 || n > MaxInteractions*size {
		d.Failf("%d bytes of numbers", n)
	}

	all := d.Rest()
	if err := finish(&d, "interactions"); err != nil {
		return Interactions{}, Interactions{}, err
	}
	return Interactions{all[:n:n], size}, Interactions{all[n:], size}, nil
}

// Len returns the number of interactions in r.
func (r Interactions) Len() int { return len(r.all) / max(r.size, 1) }

// All iterates over the interactions in r, newest first.
func (r Interactions) All() iter.Seq[Interaction] {
	return func(yield func(Interaction) bool) {
		for rest := r; !rest.Empty() && yield(rest.First()); rest = rest.Rest() {
		}
	}
}

// Empty reports whether r has no interactions.
func (r Interactions) Empty() bool { return len(r.all) == 0 }

// First returns the newest interaction in r, which must not be empty.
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
