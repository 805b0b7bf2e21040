package upkeep

import (
	"context"
	"math/bits"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// lacksMemory reports whether caches with a budget of limit bytes were thrashing between two readings taken a
// minute apart. Evicting small entries is normal. Large entries take seconds to build, so they have a lower
// threshold.
func lacksMemory(before, now [memory.Kinds]memory.Usage, limit int64) bool {
	var all, large int64
	for kind := range memory.Kinds {
		lost := now[kind].LostBytes - before[kind].LostBytes
		all += lost
		if kind < memory.Records {
			large += lost
		}
	}
	return all > limit || large > limit/8
}

// RunMemory counts the recent minutes in which the caches of a budget lacked memory, until ctx ends.
func (m *Monitor) RunMemory(ctx context.Context, budget *memory.Budget) {
	const lastFive = 1<<5 - 1
	var short uint // one bit per minute, with the newest in the lowest bit
	before := budget.Usage()
	for {
		m.mu.Lock()
		m.memory = &api.ReadMemory{LimitBytes: budget.Limit(), ShortMinutes: int64(bits.OnesCount(short & lastFive))}
		m.mu.Unlock()

		if !beat.Sleep(ctx, time.Minute) {
			return
		}

		now := budget.Usage()
		short <<= 1
		if lacksMemory(before, now, budget.Limit()) {
			short |= 1
		}
		before = now
	}
}

// ExportMemory registers the metric that RunMemory maintains.
func (m *Monitor) ExportMemory(to prometheus.Registerer) {
	const help = "Time in the last five minutes, counted in whole minutes, during which the read caches were thrashing because state.columns is too small."
	set := metric.Set{Registerer: to}
	set.GaugeFunc("tidal_member_read_memory_short_seconds", help, func() float64 {
		if report := m.Report().ReadMemory; report != nil {
			return float64(60 * report.ShortMinutes)
		}
		return 0
	})
}
