package entity

import (
	"errors"
	"math"
	"testing"
)

func TestDeclare_KeepsTheNewItemScoreOfAShardedCollection(t *testing.T) {
	t.Parallel()
	want := DefaultCollection().Schema
	want.NewItemMilli = 1000
	c := Collection{Sharded: true}
	if _, err := c.Declare(want); err != nil || c.NewItemMilli != 1000 {
		t.Fatalf("a new collection has the score %d, %v", c.NewItemMilli, err)
	}
	c.ID, want.NewItemMilli = 2, 2000
	_, err := c.Declare(want)
	if _, refused := errors.AsType[*InUseError](err); !refused || c.NewItemMilli != 1000 {
		t.Errorf("after a change it has the score %d, %v", c.NewItemMilli, err)
	}
}

func TestMoment_ScoresTheHeaviestSignalsAtAnyTime(t *testing.T) {
	t.Parallel()
	for _, at := range []int64{MinMillis, -1, 0, 1_765_000_000_000, MaxMillis} {
		c := Collection{Schema: Schema{HalfLife: MinHalfLife, Types: []SignalType{{"view", MaxMilli}}}}
		var r Row
		r.Observe(0, MaxMilli, c.Mass(0, MaxMilli, at))
		c.ObserveRecent(&r.Recent, 0, MaxMilli, at)
		m := momentOf(MakeTick(at, c.HalfLife))
		trend := m.Trend(r.Recent.Mass, r.Signals())
		if score := trend.Score(); score < 1.49e6 || score > 1.51e6 || math.Abs(trend.Lifetime()-2.0/7) > 1e-6 || r.Recent.Latest != at {
			t.Errorf("at %d: %+v has the score %v and the lifetime %v", at, trend, score, trend.Lifetime())
		}
	}
}
