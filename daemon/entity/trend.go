package entity

import "math"

const (
	// RecentSpeed is how many times as fast as the score by signals the recent score decays. Rows depend on it.
	RecentSpeed = 8
	// expectedShare is the part of its score by signals that an item's recent score must exceed for the item to trend. Steady
	// signals give 1 / RecentSpeed; twice that leaves room for the rhythm of a day or a week, and for chance.
	expectedShare = 2.0 / RecentSpeed
)

// Recent is the sum of an item's signals with a short half-life, that of the collection divided by RecentSpeed. The zero
// Recent has no signals.
type Recent struct {
	Mass   Mass  // at RecentSpeed times the ticks of the collection
	Latest int64 // the greatest time of a signal, Unix ms
}

// ObserveRecent adds a signal to r, given the arguments of Mass for a single signal.
func (c *Collection) ObserveRecent(r *Recent, typ int, milli uint64, at int64) {
	m := MakeMass(milli*c.Types[typ].Milli, RecentSpeed*c.Tick(at))
	if m == (Mass{}) {
		return
	}
	if r.Mass == (Mass{}) || at > r.Latest {
		r.Latest = at
	}
	r.Mass = r.Mass.Add(m)
}

// Trend compares the recent signals of an item with what its earlier ones explain.
type Trend struct {
	Recent   float64 `json:"Recent"`   // the score by signals with the short half-life
	Expected float64 `json:"Expected"` // the most that counts as steady
}

// Score returns by how much Recent exceeds Expected, in units of the chance variation of so many signals; 0 if it does not.
func (t Trend) Score() float64 {
	if t.Recent <= t.Expected {
		return 0
	}
	return (t.Recent - t.Expected) / math.Sqrt(t.Expected+1)
}

// TrendFall is the least rate at which the score of a trend falls without further signals, in halvings per half-life. Its numerator
// falls at least at RecentSpeed, and its denominator at most half as fast as the score by signals.
const TrendFall = RecentSpeed - 0.5

// Lifetime returns after how many half-lives the score of t is 0 without further signals. REQUIRES: the score is above 0.
func (t Trend) Lifetime() float64 { return math.Log2(t.Recent/t.Expected) / (RecentSpeed - 1) }

// Moment evaluates trends at one time. Unlike Mass.Score it uses only operations that IEEE 754 rounds correctly, and none that a
// compiler may fuse, so its results are the same on every architecture and can determine an order.
type Moment struct{ signals, recent Mass } // the masses of a score of 1

func momentOf(t Tick) Moment {
	return Moment{MakeMass(massUnits, t), MakeMass(massUnits, RecentSpeed*t)}
}

// Trend returns that of an item with Row.Recent.Mass and Row.Signals. None of its signals is later than m.
func (m Moment) Trend(recent, signals Mass) Trend {
	return Trend{Recent: recent.over(m.recent), Expected: float64(signals.over(m.signals) * expectedShare)}
}

// over returns m / unit. Quotients below 2^-64 are 0, and those above 2^512 stay there.
func (m Mass) over(unit Mass) float64 {
	exp := m.Exp - unit.Exp
	if m.Mant == 0 || exp < -64 {
		return 0
	}
	return float64(float64(m.Mant>>11) / float64(unit.Mant>>11) * math.Float64frombits(uint64(1023+min(exp, 512))<<52))
}
