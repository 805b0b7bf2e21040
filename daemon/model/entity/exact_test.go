package entity

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A total gives its mass back bit for bit, and within the last bits if either side has changed its half-life before.
func TestRefine_RestoresTheMassOfATotal(t *testing.T) {
	t.Parallel()
	const now = 1_760_000_000_000
	rapid.Check(t, func(t *rapid.T) {
		from := DefaultCollection()
		from.HalfLife = rapid.SampledFrom([]time.Duration{MinHalfLife, time.Hour, 72 * time.Hour, 3650 * 24 * time.Hour}).Draw(t, "half-life")
		to, shift := from, rapid.OneOf(rapid.Just[int64](0), rapid.Int64Range(-1<<40, 1<<40))
		from.Decay.Shift, to.Decay.Shift = Tick(shift.Draw(t, "shift of the source")), Tick(shift.Draw(t, "shift of the target"))
		var row Row
		for range rapid.IntRange(1, 5).Draw(t, "signals") {
			milli := rapid.Uint64Range(1, 1e6).Draw(t, "weight")
			row.Observe(0, milli, from.Mass(0, milli, now-rapid.Int64Range(0, 5*from.HalfLife.Milliseconds()).Draw(t, "age")))
		}
		total := row.Total(0)
		rounded := to.Mass(0, total.Sum, from.Moment(0, total.Sum, total.Mass))
		got := to.Refine(rounded, from.Mantissa(total.Mass))
		if have, want := to.Score(got, now), from.Score(total.Mass, now); math.Abs(have-want) > want*1e-14 {
			t.Fatalf("the score is %v, want %v", have, want)
		}
		if from.Decay.Shift == 0 && to.Decay.Shift == 0 && got != total.Mass {
			t.Fatalf("the mass is %v, want %v", got, total.Mass)
		}
		for _, foreign := range []uint64{0, 1, to.Mantissa(rounded.shifted(1000))} {
			if got := to.Refine(rounded, foreign); got != rounded {
				t.Fatalf("the mantissa %#x has changed %v to %v", foreign, rounded, got)
			}
		}
	})
}
