package upkeep

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/state/memory"
)

func TestLacksMemory(t *testing.T) {
	type usage = [memory.Kinds]memory.Usage
	const limit = 800
	before := usage{memory.Columns: {LostBytes: 5000}}
	for name, c := range map[string]struct {
		now  usage
		want bool
	}{
		"only earlier losses":        {before, false},
		"the usual evictions":        {usage{memory.Columns: {LostBytes: 5400}, memory.Records: {LostBytes: 400}}, false},
		"more than the whole budget": {usage{memory.Columns: {LostBytes: 5400}, memory.Records: {LostBytes: 401}}, true},
		"the panel of a small shop":  {usage{memory.Columns: {LostBytes: 5000}, memory.Samples: {LostBytes: 100}}, false},
		"a large entry":              {usage{memory.Columns: {LostBytes: 5000}, memory.Signals: {LostBytes: 101}}, true},
	} {
		if got := lacksMemory(before, c.now, limit); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

func TestRunMemory_CountsTheLastFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 1 << 20
		budget := memory.NewBudget(limit)
		account := budget.Open(memory.Columns)

		var m Monitor
		var running sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		running.Go(func() { m.RunMemory(ctx, budget) })
		defer running.Wait()
		defer cancel()
		synctest.Wait()

		for minute, want := range []int64{1, 2, 3, 4, 5, 5, 4, 3, 2, 1, 0} {
			if minute < 6 && account.Admits(2*limit) {
				t.Fatal("the budget admits more than its limit")
			}
			<-time.After(time.Minute)
			synctest.Wait()
			if got := m.Report().ReadMemory; got.ShortMinutes != want || got.LimitBytes != limit {
				t.Errorf("minute %d: %+v, want %d short minutes", minute, got, want)
			}
		}
	})
}
