package progress

import (
	"math"
	"slices"
)

const (
	// assumedWidth is a link's assumed bandwidth, in bytes per second, until a follower has tested it.
	assumedWidth = 4 << 20
	// While the leader sends less than lightLoad bytes a second, the load is light.
	lightLoad = assumedWidth / Ratio
	// initialWindow is TCP's initial congestion window in bytes, which also applies after an idle period.
	initialWindow = 14_480
)

// load compares write throughput with link bandwidth. Only the leader's links carry the writes, so their
// latencies cannot show whether another leader would do better. The followers' bandwidth tests can.
type load struct {
	bytesPerSecond float64 // throughput to one follower
	sent           float64 // total throughput to all followers, which may share the leader's uplink
	// widest is the best-connected voter's bandwidth to a majority, in bytes per second, or 0 if untested.
	widest float64
}

func (l load) isLight() bool { return l.sent < lightLoad }

// fills reports whether the writes would saturate, or nearly saturate, any leader's links.
func (l load) fills() bool {
	if l.widest == 0 {
		return !l.isLight()
	}
	return l.share() >= 1
}

// share returns the fraction of the tested bandwidth that the writes may use at their peaks. A light load
// gets no margin for peaks, so that one test that happened to lose a packet cannot excuse a slow leader.
func (l load) share() float64 {
	if l.isLight() {
		return l.sent / l.widest
	}
	return Ratio * l.sent / l.widest
}

// saturates is like fills, but requires a measured bandwidth, so that even long waits can safely be
// attributed to the load.
func (l load) saturates() bool { return l.widest > 0 && l.fills() }

// crowds reports whether the writes may congest a link enough to make connection attempts fail. The leader's
// interface carries the traffic for all followers, while a follower's carries only its own.
func (l load) crowds(from, to Member) bool {
	if from.Leader || to.Leader {
		return l.saturates()
	}
	return l.saturates() && Ratio*l.bytesPerSecond >= l.widest
}

// allowanceMS returns how much latency the load may add to a healthy link.
func (l load) allowanceMS() float64 {
	switch {
	case l.fills():
		return StuckMS
	case l.widest > 0:
		return 1000 * l.share()
	}
	return 0
}

// slowStartMS returns the extra latency that TCP slow start adds on a healthy link if one second's writes
// arrive in a burst. Each doubling of the congestion window costs a round trip. A link slower than
// farthestFloorMS is unhealthy regardless of load, and gets no allowance.
func (l load) slowStartMS(roundTripMS float64) float64 {
	if roundTripMS >= farthestFloorMS {
		return 0
	}
	return roundTripMS * math.Floor(math.Log2(1+l.bytesPerSecond/initialWindow))
}

// measureLoad computes the load for a cluster with the given number of members.
func (c *cluster) measureLoad(members int) (l load) {
	for _, m := range c.voters {
		l.bytesPerSecond = max(l.bytesPerSecond, m.Measured.BytesPerSecond)

		var widths []float64
		for _, other := range c.voters {
			if width := widthBetween(m, other); width > 0 {
				widths = append(widths, width)
			}
		}

		slices.Sort(widths)
		if needed := c.majority - 1; needed > 0 && len(widths) >= needed {
			l.widest = max(l.widest, widths[len(widths)-needed])
		}
	}

	l.sent = l.bytesPerSecond * float64(members-1)
	return l
}

// widthBetween returns the bandwidth of the slower direction between a and b, or 0 if neither has been
// tested.
func widthBetween(a, b Member) float64 {
	there, back := a.link(b).BytesPerSecond, b.link(a).BytesPerSecond
	if there == 0 || back == 0 {
		return max(there, back)
	}
	return min(there, back)
}
