package entity

// momentSlack bounds the rounding error in a total's time. The time is rounded first to a millisecond, which
// is 66 ticks at the shortest half-life, and then to a tick.
const momentSlack Tick = 64

// shifted returns m · 2^(t/65536). It is exact for whole half-lives.
func (m Mass) shifted(t Tick) Mass {
	if m.Mant == 0 {
		return m
	}
	s := MakeMass(m.Mant, t)
	s.Exp += m.Exp - 63
	return s
}

// Mantissa returns m's full-precision mantissa, or 0 for the zero mass. Another cluster can pass it to Refine
// to undo the rounding in Moment. It is independent of past half-life changes.
func (c *Collection) Mantissa(m Mass) uint64 { return m.shifted(-c.Decay.Shift).Mant }

// Refine restores the exact mass from its rounded value and a result of Mantissa. If the two are
// inconsistent, it returns rounded. That happens when the mantissa is missing, or when the total was computed
// for a different half-life or weight, so that only its time is meaningful.
func (c *Collection) Refine(rounded Mass, mantissa uint64) Mass {
	if rounded.Mant == 0 || mantissa>>63 == 0 {
		return rounded
	}
	least, most := rounded.shifted(-momentSlack), rounded.shifted(momentSlack)
	m := Mass{Mant: mantissa}.shifted(c.Decay.Shift)
	for m.Exp = least.Exp; m.Exp <= most.Exp; m.Exp++ {
		if m.Compare(least) >= 0 && m.Compare(most) <= 0 {
			return m
		}
	}
	return rounded
}
