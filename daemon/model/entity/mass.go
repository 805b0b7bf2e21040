package entity

import (
	"cmp"
	"math"
	"math/bits"
	"time"
)

//go:generate go run gen_pow2.go

// Ranges of times and half-lives. A time outside is replaced by the nearest limit. Within these ranges no exponent
// overflows.
const (
	MinMillis   = -1 << 46 // some 2,200 years before 1970
	MaxMillis   = 1 << 46  // some 2,200 years after
	MinHalfLife = time.Second
	MaxHalfLife = 100 * 365 * 24 * time.Hour
)

// massUnits is the number of mass units at tick 0 for a score of 1: thousandths of a signal's weight times
// thousandths of its type's.
const massUnits = 1e6

const (
	tickBits    = 16 // ticks of a half-life, as a power of two
	stepsPerExp = 16 // of the ranks of items with many signals
)

// Tick is a time in units of 1/65536 half-lives since 1970. Rounding a time to its tick changes a mass by less
// than 6 millionths.
type Tick int64

// MakeTick returns the tick nearest to ms, a Unix time in milliseconds. halfLife is whole
// milliseconds from MinHalfLife to MaxHalfLife.
func MakeTick(ms int64, halfLife time.Duration) Tick {
	ms = min(max(ms, MinMillis), MaxMillis)
	h := halfLife.Milliseconds()
	n := ms<<tickBits + h/2 // |ms| <= 2^46, so this is below 2^63
	q := n / h
	if n%h < 0 {
		q-- // towards the past, also before 1970
	}
	return Tick(q)
}

// Mass is a decayed sum: Mant · 2^(Exp-63) units, each a millionth of a score as seen from 1970. It uses only
// integers, so it is the same on every architecture. The zero Mass is 0.
//
// Invariant: the top bit of Mant is set; or Mant and Exp are both 0.
type Mass struct {
	Exp  int64  `json:"Exp"`
	Mant uint64 `json:"Mant"`
}

// MakeMass returns the mass of units observed at t: units · 2^(t/65536). Two table entries and two
// products, each rounded to nearest in the 64th bit: within 2^-62 of the exact value.
func MakeMass(units uint64, t Tick) Mass {
	if units == 0 {
		return Mass{}
	}
	// pow is 2^(fraction of t) · 2^63, in [2^63, 2^64): the product of two table entries.
	hi, lo := bits.Mul64(pow2Coarse[t>>8&0xff], pow2Fine[t&0xff])
	pow := hi<<1 | lo>>63
	pow += lo >> 62 & 1

	hi, lo = bits.Mul64(pow, units)
	n := bits.Len64(hi) // the product has 64+n bits
	m := Mass{Exp: int64(t>>tickBits) + int64(n), Mant: hi<<(64-n) | lo>>n}
	if n > 0 && lo>>(n-1)&1 == 1 {
		m = m.up()
	}
	return m
}

// Add returns the sum of m and o, rounded to nearest once. It is commutative but not associative in the last bits:
// the order of the log decides.
func (m Mass) Add(o Mass) Mass {
	if m.Mant == 0 || o.Mant != 0 && o.Exp > m.Exp {
		m, o = o, m
	}
	d := uint64(m.Exp - o.Exp)
	if o.Mant == 0 || d > 64 {
		return m // less than half a unit in the last bit
	}
	// o in units of m's last bit is whole and, below the point, rest.
	whole, rest := o.Mant>>d, o.Mant<<(64-d)
	sum, carry := bits.Add64(m.Mant, whole, 0)
	if carry == 1 {
		m.Exp, m.Mant, rest = m.Exp+1, sum>>1|1<<63, sum<<63
	} else {
		m.Mant = sum
	}
	if rest>>63 == 1 {
		m = m.up()
	}
	return m
}

// up adds one to the last bit.
func (m Mass) up() Mass {
	m.Mant++
	if m.Mant == 0 {
		return Mass{Exp: m.Exp + 1, Mant: 1 << 63}
	}
	return m
}

// Compare returns -1, 0 or +1 as m is smaller than, equal to or greater than o.
func (m Mass) Compare(o Mass) int {
	switch {
	case m.Mant == 0 || o.Mant == 0:
		return cmp.Compare(m.Mant, o.Mant)
	case m.Exp != o.Exp:
		return cmp.Compare(m.Exp, o.Exp)
	}
	return cmp.Compare(m.Mant, o.Mant)
}

// Share returns m / most in units of 2^-32: at most 1<<32, also if most is smaller than m. Of two masses, the greater one
// never has the smaller share.
func (m Mass) Share(most Mass) uint64 {
	if m.Mant == 0 || m.Exp < most.Exp-32 {
		return 0
	}
	if m.Compare(most) >= 0 {
		return 1 << 32
	}
	return min(m.Mant/(most.Mant>>32)>>(most.Exp-m.Exp), 1<<32)
}

// valid reports whether the invariant holds. It is for masses read from disk.
func (m Mass) valid() bool { return m.Mant>>63 == 1 || m == Mass{} }

// Score returns the score of m at now, a Unix time in milliseconds: the sum over its signals of weight ·
// 2^-((now-ts)/halfLife), within 6 millionths. It is finite and never negative; it is 0 if m is zero, or too old
// for the range of a float64.
func (m Mass) Score(now int64, halfLife time.Duration) float64 { return m.score(now, halfLife, 0) }

// split returns t in whole half-lives and a fraction in [0, 1).
func (t Tick) split() (whole int64, part float64) {
	return int64(t >> tickBits), float64(t&(1<<tickBits-1)) / (1 << tickBits)
}

// score is Score on a time scale whose ticks are shifted, see Decay.
func (m Mass) score(now int64, halfLife time.Duration, shift Tick) float64 {
	now = min(max(now, MinMillis), MaxMillis)
	h := halfLife.Milliseconds()
	whole, part := now/h, now%h
	if part < 0 {
		whole, part = whole-1, part+h
	}
	shiftWhole, shiftPart := shift.split()
	x := float64(m.Mant) * math.Exp2(-float64(part)/float64(h)-shiftPart) / massUnits
	exp := m.Exp - whole - shiftWhole - 63
	return min(math.Ldexp(x, int(min(max(exp, -1<<20), 1<<20))), math.MaxFloat64)
}

// Popularity returns the square root of m / most in units of 2^-16: at most 1<<16. The result is the same on every
// architecture, because a share is exact in 64 bits and the root of a float is rounded correctly.
func (m Mass) Popularity(most Mass) uint32 { return uint32(math.Sqrt(float64(m.Share(most)))) }

// ceiling returns the upper edge of the sixteenth of an octave that contains m, which is above m. For the zero
// mass it returns zero.
func (m Mass) ceiling() Mass {
	if m.Mant == 0 {
		return m
	}
	part := 0
	for step := stepsPerExp / 2; step > 0; step /= 2 { // the last edge at or below m
		if m.Mant >= edge(part+step) {
			part += step
		}
	}
	if part++; part == stepsPerExp {
		return Mass{Exp: m.Exp + 1, Mant: edge(0)}
	}
	return Mass{Exp: m.Exp, Mant: edge(part)}
}

// edge returns the mantissa at which a part of an octave begins. part is in [0, 16).
func edge(part int) uint64 { return pow2Coarse[part*(256/stepsPerExp)] }
