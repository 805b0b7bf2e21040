package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
)

// A cluster is often filled right after its start, as by `tidald dev --load`. An axis that had room for that burst would flatten the
// usual traffic for five minutes. Later bursts do set the axis, because the fall after one may be an incident.
const (
	// firstLoadTime is how long after the start of a cluster a burst counts as its first load.
	firstLoadTime = time.Minute
	// A burst has burstFactor times the writes that follow it, and at least leastBurst per second.
	burstFactor = 5
	leastBurst  = 50
	// calmReadings are needed after a burst to show that it is over.
	calmReadings = 3
)

// firstLoadEnd returns the time of the last reading of the first load; zero if there is none. started is when the cluster began to run.
func firstLoadEnd(writes []reading, started time.Time) time.Time {
	early := slices.DeleteFunc(slices.Clone(writes), func(r reading) bool { return r.value < 0 || r.at.Sub(started) > firstLoadTime })
	if len(early) <= calmReadings {
		return time.Time{}
	}

	var calm float64
	for _, r := range early[len(early)-calmReadings:] {
		calm = max(calm, r.value)
	}
	for _, r := range slices.Backward(early) {
		if r.value > max(burstFactor*calm, leastBurst) {
			return r.at
		}
	}
	return time.Time{}
}

// discountFirstLoad keeps the first load of a cluster from setting the axes of the charts that it raises.
func (b *builder) discountFirstLoad() {
	if !b.Known() {
		return
	}

	var longest time.Duration
	for _, r := range b.good.Status.Regions {
		longest = max(longest, doctor.Uptime(r))
	}

	end := firstLoadEnd(b.out.Writes.readings, b.good.At.Add(-longest))
	for _, c := range []*Chart{&b.out.Writes, &b.out.WriteLatency.P99, &b.out.Lag.Chart} {
		c.firstLoadEnd = end
	}
}

// AfterFirstLoad returns the chart of the readings for which an axis must have room.
func (c Chart) AfterFirstLoad() Chart {
	c.readings = slices.DeleteFunc(slices.Clone(c.readings), func(r reading) bool { return !r.at.After(c.firstLoadEnd) })
	return c
}
