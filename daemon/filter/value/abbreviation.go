package value

import (
	"encoding/binary"
	"math"
	"time"
)

// Abbreviation is the beginning of a scalar in 64 bits. If that of one scalar is below that of another, Value.Compare puts it
// first too; equal ones decide nothing. So most comparisons of stored values need not parse them. It is never 0.
type Abbreviation uint64

// kindShift leaves the top bits of an Abbreviation to the kind of its scalar.
const kindShift = 62

// Abbreviate returns the Abbreviation of a scalar in canonical JSON.
func Abbreviate(raw []byte) Abbreviation {
	v := Of(raw)
	return v.Abbreviation()
}

// Kind returns that of the scalar.
func (a Abbreviation) Kind() Kind { return Kind(a >> kindShift) }

// Lowest returns an Abbreviation that no scalar of the kind is below.
func (k Kind) Lowest() Abbreviation { return Abbreviation(k) << kindShift }

// Highest returns an Abbreviation that no scalar of the kind is above.
func (k Kind) Highest() Abbreviation { return k.Lowest() | (1<<kindShift - 1) }

// with returns the Abbreviation for a scalar of the kind whose place among these is order.
func (k Kind) with(order uint64) Abbreviation {
	return k.Lowest() | Abbreviation(order>>(64-kindShift))
}

// Abbreviation returns that of v.
func (v *Value) Abbreviation() Abbreviation {
	switch v.Kind {
	case KindNumber:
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

// Shifted returns the Abbreviation of the time that is so much later than v. REQUIRES: v is a time.
func (v *Value) Shifted(by time.Duration) Abbreviation { return abbreviateTime(v.time.Add(by)) }

func abbreviateTime(t time.Time) Abbreviation { return KindTime.with(uint64(t.UnixMicro()) ^ 1<<63) }

// AbbreviateText returns the place of a text among those of KindText, even if it is a number or a time.
func AbbreviateText(text string) Abbreviation { return KindText.with(firstBytes(text)) }

func firstBytes(text string) uint64 {
	var first [8]byte
	copy(first[:], text)
	return binary.BigEndian.Uint64(first[:])
}
