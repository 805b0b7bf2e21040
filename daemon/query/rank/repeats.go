package rank

import (
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/recommend"
)

const (
	// halfHabitRepeats is the number of repeats at which an item gets half of the highest lift.
	halfHabitRepeats = 2
	// highestFeedLift bounds what repeats add to an item's rating in a feed. It exceeds any rating from votes and
	// popularity, so a daily choice leads even if no other user shares it.
	highestFeedLift = 2 * recommend.One
)

// repeatedCounts returns the counts of the choices that were made on several days, by item number.
func repeatedCounts(choices []panel.Choice) map[uint32]int {
	counts := map[uint32]int{}
	for _, choice := range choices {
		if count := choice.Count(); count > 1 {
			counts[choice.Number] = count
		}
	}
	return counts
}

// repeatLift returns the share of highest that an item earns by being chosen on count days, which must be at least 1.
// It saturates like a term frequency in BM25: every repeat raises it, but it stays below highest.
func repeatLift(count int, highest uint64) uint64 {
	repeats := uint64(count - 1)
	return highest * repeats / (repeats + halfHabitRepeats)
}

// weakened returns what is left of a personal lift for an item with the given Factors.Boost.
//
// A favourite needs a large lift to rank first, and its buyers make it popular too. Together these would cancel the
// demotion of a sold-out item, so a demotion shrinks the lift by its square. A boost of 0.2 then leaves at most
// 1.52 of habitFactor, and outweighs that even if popularity doubles the score. A mild demotion changes little.
func weakened(lift uint64, boost float64) uint64 {
	if isDemoted := 0 < boost && boost < 1; !isDemoted {
		return lift
	}
	return uint64(float64(lift) * (boost * boost))
}
