// Package recommend scores items by what the newest users of some given items have been interested in. The method is of the
// family of VMIS-kNN (B. Kersbergen et al., 2022), with weights for time. DESIGN.md has its formulas,
// invariants and costs.
//
// A Panel holds the users, and finds them by item. A request takes three steps, each of which asks all panels of a collection
// (neighbours.go), and ends with a Ranking of the items of each panel. It reads at most MaxGiven × perItem + maxNeighbours ×
// MaxKept entries, however many users there are.
//
// Every member computes the same scores: sums are of integers, and IEEE 754 defines the result of each other operation.
//
// The package is pure: no clock, no I/O, no goroutine. Callers: panel, query, data.
package recommend

const (
	// MaxGiven is the number of a request's newest items that count.
	MaxGiven = 32
	// MaxKept is the number of a user's newest interests that a panel keeps.
	MaxKept = 128
	// MaxReasons is the number of items that an explanation names.
	MaxReasons = 3
	// One is the highest score.
	One = 1_000_000
	// PopularityPercent is the highest score that an item can have because it is popular, in percent of One.
	PopularityPercent = 60
	// FallPercent is the most that an item can lose of its score because it is similar to disliked ones.
	FallPercent = 90

	// perItem is the number of newest users that are read for each given item.
	perItem = 100
	// maxNeighbours is the number of users whose items are scored.
	maxNeighbours = 200
	// fewUsers is added to the number of an item's users. Otherwise the items of a single user would come first.
	fewUsers = 30
	// evenEvidence is the evidence at which an item keeps half of its score. See tally.
	evenEvidence = 4
	// day is the unit of the weights for time, in seconds.
	day = 24 * 60 * 60
)

// User is the beginning of the salted hash of a user, which is the same in all shards.
type User uint64

// FirstAlias is the lowest value that names an item by an alias, and not by its number. An item always has the same name,
// so one that was withdrawn and has returned is still named by its former number.
const FirstAlias = 1 << 31

// Interest is an entry of a panel.
type Interest struct {
	Item uint32 // its number or its alias
	Time uint32 // Unix time in seconds
}

// History is the newest interests of a user, the newest first, with each item once.
type History struct {
	User  User
	Items []Interest
	// Through is kept for the caller, which notes in it up to which time Items reflects the user's signals.
	Through int64
}

// Share returns how many of the newest so many items of a user count in one of several shards. That nearly always includes all that
// the shard has, because items are spread evenly.
func Share(items, shards int) int { return min(items, 3*items/(2*max(shards, 1))+6) }
