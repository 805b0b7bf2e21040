package entity

import "math"

const (
	// RecentSpeed is how many times faster the recent score decays than the signal score. Stored rows depend
	// on it.
	RecentSpeed = 8
	// expectedShare is the fraction of an item's signal score that its recent score must exceed for it to be
	// trending. Steady signals give 1/RecentSpeed. Doubling that allows for daily and weekly cycles and for
	// noise.
	expectedShare = 2.0 / RecentSpeed
)

// Recent is the sum of an item's signals, decayed with the collection's half-life divided by RecentSpeed. The
// zero Recent has no signals.
type Recent struct {
	Mass   Mass  // computed with the collection's ticks multiplied by RecentSpeed
	Latest int64 // time of the latest signal, Unix ms
}

// ObserveRecent adds one signal to r. typ, milli and at have the same meaning as for Mass.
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

// Trend compares an item's recent signals with the level that its history predicts.
type Trend struct {
	Recent   float64 `json:"Recent"`   // signal score with the short half-life
	Expected float64 `json:"Expected"` // highest value of Recent that is not a trend
}

// Score returns the amount by which Recent exceeds Expected, relative to the random variation for that many
// signals, or 0 if it does not exceed it.
func (t Trend) Score() float64 {
	if t.Recent <= t.Expected {
		return 0
	}
	return (t.Recent - t.Expected) / math.Sqrt(t.Expected+1)
}

// TrendFall is the minimum rate at which a trend score falls without new signals, in halvings per half-life.
// Its numerator falls at a rate of at least RecentSpeed, and its denominator at most half as fast as the
// signal score.
const TrendFall = RecentSpeed - 0.5

// Lifetime returns the number of half-lives until t's score reaches 0 without new signals. REQUIRES: the
// score is positive.
func (t Trend) Lifetime() float64 { return math.Log2(t.Recent/t.Expected) / (RecentSpeed - 1) }

// Moment evaluates trends at a point in time. Unlike Mass.Score, it uses only correctly rounded IEEE 754
// operations that the compiler cannot fuse, so its results are identical on every architecture and safe to
// sort by.
type Moment struct{ signals, recent Mass } // the masses that correspond to a score of 1

func momentOf(t Tick) Moment {
	return Moment{MakeMass(massUnits, t), MakeMass(massUnits, RecentSpeed*t)}
}

// Trend returns an item's trend, given its Row.Recent.Mass and Row.Signals. None of its signals may be later
// than m.
func (m Moment) Trend(recent, signals Mass) Trend {
	return Trend{Recent: recent.over(m.recent), Expected: float64(signals.over(m.signals) * expectedShare)}
}

// over returns m / unit. Results below 2^-64 are flushed to 0, and results above 2^512 are clamped.
func (m Mass) over(unit Mass) float64 {
	exp := m.Exp - unit.Exp
	if m.Mant == 0 || exp < -64 {
		return 0
	}
	return float64(float64(m.Mant>>11) / float64(unit.Mant>>11) * math.Float64frombits(uint64(1023+min(exp, 512))<<52))
}
