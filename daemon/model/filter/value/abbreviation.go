package value

import (
	"encoding/binary"
	"math"
	"time"
)

// Abbreviation is an order-preserving 64-bit prefix of a scalar, like PostgreSQL's abbreviated keys.
// Different abbreviations sort the same way as Value.Compare, and equal ones are inconclusive, so most
// comparisons need not parse the stored values. It is never 0.
type Abbreviation uint64

// kindShift is the position of the Kind, which occupies the top two bits of an Abbreviation.
const kindShift = 62

// Abbreviate returns the Abbreviation of a scalar in canonical JSON.
func Abbreviate(raw []byte) Abbreviation {
	v := Of(raw)
	return v.Abbreviation()
}

// Kind returns the kind of the abbreviated scalar.
func (a Abbreviation) Kind() Kind { return Kind(a >> kindShift) }

// Lowest returns a lower bound on the abbreviations of kind k.
func (k Kind) Lowest() Abbreviation { return Abbreviation(k) << kindShift }

// Highest returns an upper bound on the abbreviations of kind k.
func (k Kind) Highest() Abbreviation { return k.Lowest() | (1<<kindShift - 1) }

// with returns the Abbreviation for kind k and the sort key order.
func (k Kind) with(order uint64) Abbreviation {
	return k.Lowest() | Abbreviation(order>>(64-kindShift))
}

// Abbreviation returns v's abbreviated key.
func (v *Value) Abbreviation() Abbreviation {
	switch v.Kind {
	case KindNumber:
		// Map the float to an unsigned integer with the same order. Starting from the absolute value makes -0
		// equal to 0.
		order := math.Float64bits(math.Abs(v.number)) | 1<<63
		if v.number < 0 {
			order = ^order
		}
		return KindNumber.with(order)
	case KindTime:
		return v.Shifted(0)
	}
	return v.Kind.with(firstBytes(v.Text))
}

// Shifted returns the Abbreviation of v plus the given duration. REQUIRES: v is a timestamp.
func (v *Value) Shifted(by time.Duration) Abbreviation { return abbreviateTime(v.time.Add(by)) }

func abbreviateTime(t time.Time) Abbreviation { return KindTime.with(uint64(t.UnixMicro()) ^ 1<<63) }

// AbbreviateText abbreviates text as KindText, even if it is a number or a timestamp.
func AbbreviateText(text string) Abbreviation { return KindText.with(firstBytes(text)) }

func firstBytes(text string) uint64 {
	var first [8]byte
	copy(first[:], text)
	return binary.BigEndian.Uint64(first[:])
}
