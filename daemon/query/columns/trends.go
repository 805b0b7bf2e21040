package columns

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A trend score peaks at the item's latest signal and then falls at a known minimum rate. Each slot stores
// the peak, which gives an upper bound, so a reader needs only the rows of the few items whose bound beats
// its current results. An item's heat is the base-2 logarithm of that bound. It uses floating-point results
// that differ between architectures, so it is never used for ordering.

// trend is the base-2 logarithm of a trend score, in units of 1/trendUnits, rounded up.
type trend int16

// life is a trend's lifetime in half-lives, in units of 1/trendUnits, rounded up. It is 0 if there is no
// trend.
type life uint8

const (
	trendUnits = 256
	// endless is the life of a trend that is not known to end.
	endless = math.MaxUint8
)

// trendOf returns the trend of a row at its latest signal.
func trendOf(schema *entity.Collection, row *entity.Row) (trend, life) {
	if row.Recent == (entity.Recent{}) {
		return 0, 0
	}
	t := schema.TrendsAt(row.Recent.Latest).Trend(row.Recent.Mass, row.Signals())
	score := t.Score()
	if score == 0 {
		return 0, 0
	}

	// The extra unit covers the rounding of times to ticks.
	units := func(x, least, most float64) float64 { return min(max(math.Ceil(x*trendUnits)+1, least), most) }
	return trend(units(math.Log2(score), math.MinInt16, math.MaxInt16)), life(units(t.Lifetime(), 1, endless))
}

// age returns the age of x's trend in half-lives at now, in Unix milliseconds. See
// entity.Collection.TrendsAt.
func (s *signals) age(x *slot, now int64) float64 {
	return float64(now-s.trendTime(x.latest)) / float64(s.schema.HalfLife.Milliseconds())
}

func (s *signals) trendTime(latest int64) int64 {
	if s.schema.Decay.Changed != 0 {
		latest = max(latest, s.schema.Decay.Changed)
	}
	return min(max(latest, entity.MinMillis), entity.MaxMillis)
}

// heat returns the heat of x, which must have a trend, at now, in Unix milliseconds.
func (s *signals) heat(x *slot, now int64) float64 {
	if x.trend == math.MaxInt16 {
		return math.Inf(1)
	}
	return float64(x.trend)/trendUnits - entity.TrendFall*s.age(x, now)
}

// Trends finds the items that may trend. It is valid as long as its Columns.
type Trends struct {
	c    *Columns
	s    *signals
	tick uint32 // the view's tick
}

// Trends returns the trends of the collection. It calls ReadMasses.
func (sc *Scores) Trends() Trends {
	sc.ReadMasses()
	if sc.signals == nil {
		return Trends{c: sc.columns, s: &signals{schema: *sc.columns.schema}}
	}
	return Trends{sc.columns, sc.signals, uint32(min(sc.columns.view.Revision()-sc.signals.since, math.MaxUint32))}
}

// Latest returns the time of the latest signal for any item in Unix milliseconds, and at least 0.
func (t Trends) Latest() (latest int64) {
	var newer []uint32
	t.s.mu.RLock()
	for block := range slices.Backward(t.s.pages) {
		p := &t.s.pages[block]
		if p.latest <= latest && p.tick <= t.tick {
			continue
		}
		for offset, place := range p.places {
			if place > 0 && p.slots[place-1].tick > t.tick {
				newer = append(newer, uint32(block*column.BlockItems+offset))
			} else if place > 0 {
				latest = max(latest, p.slots[place-1].latest)
			}
		}
	}
	t.s.mu.RUnlock()

	for _, n := range newer {
		latest = max(latest, t.c.Scores.rowOf(n, nil).Recent.Latest)
	}
	return latest
}

// Hot is an item or a block whose trend scores are at most 2^Heat.
type Hot struct {
	Heat    float64
	Number  uint32 // item or block number
	IsBlock bool
}

// Blocks returns the blocks in which items may trend at the moment of entity.Collection.TrendsAt(latest). latest is at least Latest.
func (t Trends) Blocks(latest int64) []Hot {
	fallen := entity.TrendFall * float64(t.s.trendTime(latest)) / float64(t.s.schema.HalfLife.Milliseconds())
	t.s.mu.RLock()
	defer t.s.mu.RUnlock()
	hot := make([]Hot, 0, len(t.s.pages))
	for block := range min(uint32(len(t.s.pages)), t.c.Blocks()) {
		p := &t.s.pages[block]
		if p.tick > t.tick {
			hot = append(hot, Hot{math.Inf(1), block, true})
		} else if !math.IsInf(p.heat, -1) {
			hot = append(hot, Hot{p.heat - fallen + 1.0/trendUnits, block, true}) // The difference of large numbers is rounded.
		}
	}
	return hot
}

// AppendItems appends to hot each of the given items in block that may be trending with a heat of least or
// more. See Blocks for latest.
func (t Trends) AppendItems(hot []Hot, block uint32, items *column.Bits, latest int64, least float64) []Hot {
	now := t.s.trendTime(latest)
	t.s.mu.RLock()
	defer t.s.mu.RUnlock()
	p := &t.s.pages[block]
	for offset := range items.All {
		if p.places[offset] == 0 {
			continue
		}

		x, item := &p.slots[p.places[offset]-1], Hot{Heat: math.Inf(1), Number: block*column.BlockItems + offset}
		if x.tick <= t.tick {
			if x.life == 0 || x.life != endless && t.s.age(x, now)*trendUnits > float64(x.life) {
				continue
			}
			item.Heat = t.s.heat(x, now)
		}
		if item.Heat >= least {
			hot = append(hot, item)
		}
	}
	return hot
}

// Of returns the trend of item n at a moment, and its mass.
func (t Trends) Of(n uint32, at entity.Moment) (entity.Trend, entity.Mass) {
	row := t.c.Scores.rowOf(n, nil)
	return at.Trend(row.Recent.Mass, row.Signals()), row.Mass()
}
