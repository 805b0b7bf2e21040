package progress

import (
	"math"
	"slices"
)

const (
	// assumedWidth is how many bytes a second a link is taken to carry until a follower has tested it.
	assumedWidth = 4 << 20
	// While the leader sends less than lightLoad bytes a second, the load is light.
	lightLoad = assumedWidth / Ratio
	// initialWindow is how many bytes TCP sends at once after a pause.
	initialWindow = 14_480
)

// load compares the writes with what the links can carry. Only the leader's links carry them, so their times cannot show whether another
// leader would do better. The tests of the followers can.
type load struct {
	bytesPerSecond float64 // that one follower gets
	sent           float64 // to all followers together, which may share the leader's port
	// widest is what the links of the best connected voter to its majority carry in a second; 0: they have not been tested.
	widest float64
}

func (l load) isLight() bool { return l.sent < lightLoad }

// fills reports whether the writes would fill the links of any leader, or come near that.
func (l load) fills() bool {
	if l.widest == 0 {
		return !l.isLight()
	}
	return l.share() >= 1
}

// share returns the part of the tested links that the writes may take at their peaks. A light load gets no such margin, so that a single
// test that has met a lost packet does not make it the excuse of a leader.
func (l load) share() float64 {
	if l.isLight() {
		return l.sent / l.widest
	}
	return Ratio * l.sent / l.widest
}

// saturates is fills for links that have been tested, so that the load is known to be the cause even of long waits.
func (l load) saturates() bool { return l.widest > 0 && l.fills() }

// crowds reports whether the writes may leave no room on a link for the packets that open a connection. The port of the leader carries
// them for all followers, and that of a follower only its own.
func (l load) crowds(from, to Member) bool {
	if from.Leader || to.Leader {
		return l.saturates()
	}
	return l.saturates() && Ratio*l.bytesPerSecond >= l.widest
}

// allowanceMS returns by how much the load may lengthen the usual time of a sound link.
func (l load) allowanceMS() float64 {
	switch {
	case l.fills():
		return StuckMS
	case l.widest > 0:
		return 1000 * l.share()
	}
	return 0
}

// slowStartMS returns how much longer than a probe the writes of a second take on a sound link if they come at once. TCP needs a round
// trip for each doubling of its window. A link beyond the floor is not sound, whatever the load is.
func (l load) slowStartMS(roundTripMS float64) float64 {
	if roundTripMS >= farthestFloorMS {
		return 0
	}
	return roundTripMS * math.Floor(math.Log2(1+l.bytesPerSecond/initialWindow))
}

// measureLoad returns the load of a cluster with so many members.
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

// widthBetween returns what the narrower direction of a link carries in a second; 0 if neither has been tested.
func widthBetween(a, b Member) float64 {
	there, back := a.link(b).BytesPerSecond, b.link(a).BytesPerSecond
	if there == 0 || back == 0 {
		return max(there, back)
	}
	return min(there, back)
}
