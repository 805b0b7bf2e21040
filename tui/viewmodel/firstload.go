package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
)

// A cluster is often bulk-loaded right after it starts, for example by `tidald dev --load`. Scaling the axis
// to that burst would flatten normal traffic for five minutes. Later bursts do affect the scale, because the
// drop after one may indicate an incident.
const (
	// firstLoadTime is the period after cluster startup in which a burst counts as the initial load.
	firstLoadTime = time.Minute
	// A burst is a write rate above both leastBurst per second and burstFactor times the rate that follows
	// it.
	burstFactor = 5
	leastBurst  = 50
	// calmReadings are needed after a burst to show that it is over.
	calmReadings = 3
)

// firstLoadEnd returns the time of the initial load's last reading, or zero if there was no such load.
// started is the cluster's start time.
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

// discountFirstLoad excludes the initial load from the scale of the charts that it affects.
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

// AfterFirstLoad returns c without the readings from the initial load, for scaling the axis.
func (c Chart) AfterFirstLoad() Chart {
	c.readings = slices.DeleteFunc(slices.Clone(c.readings), func(r reading) bool { return !r.at.After(c.firstLoadEnd) })
	return c
}
