package entity

import (
	"encoding/binary"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Row holds the signals of an item. It may be older than the item: a signal for an item that does not exist is
// stored, and counts once the item exists.
type Row struct {
	// Exists reports that the item exists, and hence has a rank key.
	Exists bool
	// Number is the item's number in its collection's index, see Index. 0: the item does not exist, or an older binary
	// has created it.
	Number uint32
	// Alias stands for the item in the records of interactions, see FirstAlias. 0: its number does.
	Alias uint32
	// Totals has one entry for each signal type seen, by Type, ascending.
	Totals []Total
	// Start is the mass that the item got when it was created, see Schema.NewItemMilli.
	Start Mass
	// Recent has the signals since the log uses the capability finding.
	Recent Recent
}

// Total is the sum of an item's signals of one type.
type Total struct {
	Type  int    // position in Collection.Types
	Count uint64 // exact
	Sum   uint64 // of weights, in thousandths; exact below 2^64, then stays there
	Mass  Mass   // weighted by the type
}

// Observe adds one signal of weight milli and mass m.
func (r *Row) Observe(typ int, milli uint64, m Mass) {
	t := r.total(typ)
	t.Count++
	sum, carry := bits.Add64(t.Sum, milli, 0)
	t.Sum = sum | -carry // all ones when it does not fit
	t.Mass = t.Mass.Add(m)
}

// total returns the entry of typ, and creates it if necessary.
func (r *Row) total(typ int) *Total {
	i := 0
	for i < len(r.Totals) && r.Totals[i].Type < typ {
		i++
	}
	if i == len(r.Totals) || r.Totals[i].Type != typ {
		r.Totals = append(r.Totals, Total{})
		copy(r.Totals[i+1:], r.Totals[i:])
		r.Totals[i] = Total{Type: typ}
	}
	return &r.Totals[i]
}

// Total returns the totals of one type; zeros if there was no signal of it.
func (r *Row) Total(typ int) Total {
	for _, t := range r.Totals {
		if t.Type == typ {
			return t
		}
	}
	return Total{Type: typ}
}

// Mass returns the sum of the signals and the start. Mass and rank are derived from these and not stored in the row, so they
// cannot contradict them.
func (r *Row) Mass() Mass { return r.Signals().Add(r.Start) }

// Signals returns the sum over all types, added in their order.
func (r *Row) Signals() Mass {
	var sum Mass
	for i := range r.Totals {
		sum = sum.Add(r.Totals[i].Mass)
	}
	return sum
}

// exactRanks is the number of signals from which on an item's rank is rounded. For an item with fewer, one more
// signal of the usual weight moves it to the next sixteenth of an octave anyway, so its rank key would change as
// often with rounding.
const exactRanks = 24

// Rank returns the rank by which the item is listed: an upper bound for its mass. For an item with few signals it
// is the mass. For others it is the upper edge of a sixteenth of an octave, so that the rank key changes only when
// the mass has grown by about 4 %. Otherwise each signal for an item at the top would leave a deleted key there,
// which every feed must skip.
func (r *Row) Rank() Mass { return r.Mass().Rank(r.Rounded()) }

// Rounded reports whether the item has so many signals that its rank is rounded.
func (r *Row) Rounded() bool {
	var signals uint64
	for i := range r.Totals {
		signals += r.Totals[i].Count
	}
	return signals >= exactRanks
}

// Rank returns Row.Rank of a row with the mass m, given Row.Rounded.
func (m Mass) Rank(rounded bool) Mass {
	if !rounded {
		return m
	}
	return m.ceiling()
}

// The record of a row. svarint is the zigzag form of encoding/binary; varints are in their shortest
// form.
//
//	| 1 u8 | flags u8 | number uvarint, if flag 2 | alias u32, if flag 4 | start mass, if flag 8 | recent, if flag 16 | total … |
//	recent | mass | latest svarint, Unix ms |
//	total  | type uvarint | count uvarint | sum uvarint, milli | mass |
//	mass   | exponent svarint | mantissa u64 |
//
// Flags: 1 exists, 2 has a number, 4 has an alias, 8 has a start, 16 has recent signals. The last three need the capability finding.
const (
	rowVersion = 1

	rowExists   = 1
	rowNumbered = 2
	rowAliased  = 4
	rowStarted  = 8
	rowRecent   = 16
)

// Append appends the record of r to b.
func (r *Row) Append(b []byte) []byte {
	var flags byte
	if r.Exists {
		flags |= rowExists
	}
	if r.Alias != 0 {
		flags |= rowAliased
	}
	if r.Start != (Mass{}) {
		flags |= rowStarted
	}
	if r.Recent != (Recent{}) {
		flags |= rowRecent
	}
	if r.Number != 0 {
		b = binary.AppendUvarint(append(b, rowVersion, flags|rowNumbered), uint64(r.Number))
	} else {
		b = append(b, rowVersion, flags)
	}
	if r.Alias != 0 {
		b = binary.LittleEndian.AppendUint32(b, r.Alias)
	}
	if flags&rowStarted != 0 {
		b = r.Start.append(b)
	}
	if flags&rowRecent != 0 {
		b = binary.AppendVarint(r.Recent.Mass.append(b), r.Recent.Latest)
	}
	for i := range r.Totals {
		t := &r.Totals[i]
		b = binary.AppendUvarint(b, uint64(t.Type))
		b = binary.AppendUvarint(b, t.Count)
		b = binary.AppendUvarint(b, t.Sum)
		b = t.Mass.append(b)
	}
	return b
}

func (m Mass) append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.AppendVarint(b, m.Exp), m.Mant)
}

// readMass reads a mass that is not zero. Errors are left in d.
func readMass(d *fields.Reader, what string) Mass {
	m := Mass{Exp: d.Varint(), Mant: d.U64()}
	if m.Mant>>63 == 0 {
		d.Failf("%s has mantissa %#x, exponent %d", what, m.Mant, m.Exp)
	}
	return m
}

// Decode decodes what Append wrote into r, reusing its slice. r does not alias b. After a *FormatError the content
// of r is undefined.
func (r *Row) Decode(b []byte) error {
	d := fields.MakeReader(b)
	d.Version(rowVersion, rowVersion)
	flags := d.U8()
	if flags&^(rowExists|rowNumbered|rowAliased|rowStarted|rowRecent) != 0 {
		d.Failf("unknown flags %#x", flags)
	}
	r.Exists, r.Number = flags&rowExists != 0, 0
	if flags&rowNumbered != 0 {
		if r.Number = readUvarint32(&d); r.Number == 0 || !r.Exists {
			d.Failf("number %d, exists %t", r.Number, r.Exists)
		}
	}
	if r.Alias = 0; flags&rowAliased != 0 {
		if r.Alias = d.U32(); r.Alias == 0 {
			d.Failf("alias %d", r.Alias)
		}
	}
	if r.Start = (Mass{}); flags&rowStarted != 0 {
		r.Start = readMass(&d, "the start")
	}
	if r.Recent = (Recent{}); flags&rowRecent != 0 {
		r.Recent = Recent{Mass: readMass(&d, "the sum of recent signals"), Latest: d.Varint()}
	}
	r.Totals = r.Totals[:0]
	last := -1
	for d.Len() > 0 {
		typ := d.Uvarint()
		t := Total{Count: d.Uvarint(), Sum: d.Uvarint(), Mass: Mass{Exp: d.Varint(), Mant: d.U64()}}
		switch {
		case typ >= MaxTypes:
			d.Failf("signal type %d, limit %d", typ, MaxTypes)
		case int(typ) <= last:
			d.Failf("signal type %d follows %d", typ, last)
		case !t.Mass.valid():
			d.Failf("signal type %d has mantissa %#x, exponent %d", typ, t.Mass.Mant, t.Mass.Exp)
		}
		t.Type = int(typ)
		last = t.Type
		r.Totals = append(r.Totals, t)
	}
	return finish(&d, "row")
}
