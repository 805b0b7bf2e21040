package leadership

import (
	"cmp"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// checkEvery is how often a leader checks whether another member should lead, and how often it tries again to find
// one.
const (
	checkEvery = time.Second
	checkBusy  = 200 * time.Millisecond // while an append is under way, the disk is full, or the leader stays unhealthy
	checkAgain = 2 * time.Second
)

// The reasons for which a leader transfers its leadership automatically.
const (
	becauseQuarantined = "quarantined" // its state must not be served

	becauseDiskFull = "disk_full" // its disk takes no client writes
	becauseDiskSlow = "disk_slow" // writes to its disk do not finish
	becauseClock    = "clock"     // its clock is wrong
	becauseReseed   = "reseed"    // its replica needs a reseed, which a leader cannot get
	becauseStuck    = "stuck"     // by the measure of progress
	becauseSlow     = "slow"      // likewise
	becauseLinks    = "links"     // it is to blame for bad links, and another voter has better ones
)

// decision has everything by which a leader decides whether another member should lead. Raft does not check this: a leader whose
// disk hangs sends heartbeats forever.
type decision struct {
	quarantined bool          // its state must not be served
	reseeds     bool          // its replica needs a reseed
	full        bool          // the disk has no room for client writes
	spent       bool          // nor for deletions
	unsynced    time.Duration // how long the oldest append has been waiting for the disk; 0: none is
	patience    time.Duration // how long one may
	clockWrong  bool          // by the clocks of most voters
	health      health
	relief      ident.MemberID // the voter to hand over to because of the links; 0: that is not due

	durable, commit uint64 // of this member
	voters          []candidate
}

// candidate is another voter.
type candidate struct {
	id     ident.MemberID
	match  uint64 // what it is known to have durable
	active bool   // it responded within the last election timeout
	room   bool   // it has said that its disk has room, and that it is not in quarantine itself
	clock  bool   // its clock is right, by the clocks of most voters; false too where they do not agree

	// deletes: it has reported that its disk has room at least for deletions, and that it is not in quarantine.
	deletes bool

	// reseeds: it has reported that its own replica needs a reseed. As a leader it would transfer its leadership for
	// that reason, perhaps back to this member, and so on.
	reseeds bool

	// rank is the number of voters that would lead better by the forecast, which considers the links first.
	rank int

	unwell     bool    // it is slow, stuck or keeps failing
	recovering bool    // it has handed over itself, and has not been well for long since
	worstMS    float64 // the longest time of its own stages
}

// reason returns why another member should lead; empty: there is no reason.
func (h decision) reason() string {
	switch {
	case h.quarantined:
		return becauseQuarantined
	case h.full:
		return becauseDiskFull
	case h.health.reason() == becauseStuck:
		return becauseStuck
	case h.unsynced > h.patience:
		return becauseDiskSlow
	case h.health.reason() == becauseSlow:
		return becauseSlow
	case h.relief != 0:
		return becauseLinks
	case h.clockWrong:
		return becauseClock
	case h.reseeds:
		return becauseReseed
	}
	return ""
}

// target returns the voter to transfer leadership to, or 0. It must be active, have room, and have everything that
// is committed. Voters with the best links go first, then those that are well, then those whose clock is right, and of them the one that has most of the log. If this
// member's clock is wrong, the target's must be right. With a slow disk, the target must also have what this member
// is still waiting for: that shows that its disk is faster, so leadership does not go round between slow disks.
//
// If all disks are full, only deletions help. So a leader that cannot even take those settles for a voter that can.
func (h decision) target() ident.MemberID {
	reason := h.reason()
	if reason == becauseLinks {
		return h.relief
	}

	var best candidate
	for _, c := range h.voters {
		fit := reason != "" && c.active && (c.room || c.deletes && (h.spent || h.quarantined)) && c.match >= h.commit &&
			(reason != becauseDiskSlow || c.match > h.durable) &&
			(reason != becauseClock || c.clock) &&
			(reason == becauseQuarantined || reason == becauseDiskFull || !c.reseeds)
		if fit && h.betterOff(c, reason) && (best.id == 0 || c.compare(best) < 0) {
			best = c
		}
	}
	return best.id
}

// doubt is 0 for a voter that has been well for a while, and highest for one that is not well.
func (c candidate) doubt() int {
	switch {
	case c.unwell:
		return 2
	case c.recovering:
		return 1
	}
	return 0
}

// compare puts the better target first.
func (c candidate) compare(o candidate) int {
	switch {
	case c.room && !o.room:
		return -1
	case o.room && !c.room:
		return 1
	case c.rank != o.rank:
		return cmp.Compare(c.rank, o.rank)
	case c.doubt() != o.doubt():
		return cmp.Compare(c.doubt(), o.doubt())
	case c.clock == o.clock:
		return cmp.Compare(o.match, c.match)
	case c.clock:
		return -1
	}
	return 1
}
