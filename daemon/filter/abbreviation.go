package filter

import (
	"encoding/binary"
	"math"
)

// Abbreviation is the beginning of a scalar in 64 bits. If that of one scalar is below that of another, CompareValues puts it
// first too; equal ones decide nothing. So most comparisons of stored values need not parse them. It is never 0.
type Abbreviation uint64

// kindShift leaves the top bits of an Abbreviation to the kind of its scalar.
const kindShift = 62

// Abbreviate returns the Abbreviation of a scalar in canonical JSON.
func Abbreviate(raw []byte) Abbreviation {
	v := scalarOf(raw)
	return v.abbreviate()
}

// IsNumber reports whether the scalar is a number, or a text that is one.
func (a Abbreviation) IsNumber() bool { return kind(a>>kindShift) == kindNumber }

// IsText reports whether the scalar is a text that is neither a number nor a time.
func (a Abbreviation) IsText() bool { return kind(a>>kindShift) == kindText }

func (v *scalar) abbreviate() Abbreviation {
	var order uint64
	switch v.kind {
	case kindNumber:
		order = math.Float64bits(math.Abs(v.number)) | 1<<63
		if v.number < 0 {
			order = ^order
		}
	case kindTime:
		order = uint64(v.time.UnixMicro()) ^ 1<<63
	default:
		var first [8]byte
		copy(first[:], v.text)
		order = binary.BigEndian.Uint64(first[:])
	}
	return Abbreviation(uint64(v.kind)<<kindShift | order>>(64-kindShift))
}

// Sieve decides most values of a condition with ranges by their abbreviations.
type Sieve struct {
	spans []span
	whole bool // the spans are all of the condition
}

// span is a Range whose bounds are of one kind. It says nothing about values of other kinds.
type span struct{ from, to Abbreviation }

// Sieve returns the Sieve of c.
func (c Condition) Sieve() Sieve {
	s := Sieve{whole: !c.Any && len(c.Values) == 0}
	for _, r := range c.Ranges {
		x := r.interval()
		from, to := x.from.abbreviate(), x.to.abbreviate()
		const within = 1<<kindShift - 1
		switch {
		case r.From == "" && r.To == "", r.From != "" && r.To != "" && x.from.kind != x.to.kind:
			s.whole = false
			continue
		case r.From == "":
			from = to &^ within
		case r.To == "":
			to = from | within
		}
		s.spans = append(s.spans, span{from, to})
	}
	return s
}

// Decide returns what the function of Condition.Test would for a value with this abbreviation, if it is sure.
func (s *Sieve) Decide(a Abbreviation) (holds, sure bool) {
	sure = s.whole
	for _, x := range s.spans {
		if x.from < a && a < x.to {
			return true, true
		}
		sure = sure && a != x.from && a != x.to && a>>kindShift == x.from>>kindShift
	}
	return false, sure
}

// Excludes reports that no value with an abbreviation from low to high satisfies the condition. It may miss that.
func (s *Sieve) Excludes(low, high Abbreviation) bool {
	if !s.whole {
		return false
	}
	for _, x := range s.spans {
		oneKind := low>>kindShift == x.from>>kindShift && high>>kindShift == x.from>>kindShift
		if !oneKind || low <= x.to && x.from <= high {
			return false
		}
	}
	return true
}
