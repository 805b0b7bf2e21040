package leadership

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestDecision(t *testing.T) {
	t.Parallel()
	const patience = time.Second
	// The leader has 90 durable, 100 is committed by the others.
	stuck := decision{unsynced: 2 * patience, patience: patience, durable: 90, commit: 100}
	full := decision{full: true, patience: patience, durable: 120, commit: 100}
	fit := func(id ident.MemberID, match uint64) candidate {
		return candidate{id: id, match: match, active: true, room: true}
	}
	ill := func(id ident.MemberID, match uint64) candidate {
		return candidate{id: id, match: match, active: true, room: true, reseeds: true}
	}
	right := func(id ident.MemberID, match uint64) candidate {
		return candidate{id: id, match: match, active: true, room: true, clock: true}
	}
	gone := candidate{id: 2, match: 110, room: true}
	crammed := candidate{id: 2, match: 110, active: true}
	deleting := candidate{id: 4, match: 110, active: true, deletes: true}
	spent := decision{full: true, spent: true, commit: 100}
	for _, c := range []struct {
		name   string
		h      decision
		voters []candidate
		reason string
		to     ident.MemberID
	}{
		{"all is well", decision{unsynced: patience, patience: patience}, []candidate{fit(2, 110)}, "", 0},
		{"a slow disk, and no other voter", stuck, nil, becauseDiskSlow, 0},
		{"a slow disk, and one who is ahead", stuck, []candidate{fit(2, 110)}, becauseDiskSlow, 2},
		{"the furthest goes first", stuck, []candidate{fit(2, 105), fit(3, 110), fit(4, 110)}, becauseDiskSlow, 3},
		{"one who lacks what is committed", stuck, []candidate{fit(2, 99)}, becauseDiskSlow, 0},
		{"one who is gone", stuck, []candidate{gone, fit(3, 100)}, becauseDiskSlow, 3},
		{"one whose disk is full", stuck, []candidate{crammed, fit(3, 100)}, becauseDiskSlow, 3},
		{"one whose disk is no faster", decision{unsynced: 2 * patience, patience: patience, durable: 100, commit: 100},
			[]candidate{fit(2, 100)}, becauseDiskSlow, 0},
		{"a full disk, and one with room", full, []candidate{crammed, fit(3, 100)}, becauseDiskFull, 3},
		{"a full disk everywhere", full, []candidate{crammed}, becauseDiskFull, 0},
		{"a full disk everywhere, and deletions are possible here", full, []candidate{deleting}, becauseDiskFull, 0},
		{"no room for deletions, but on another voter", spent, []candidate{crammed, deleting}, becauseDiskFull, 4},
		{"no room for deletions, and one with room for everything", spent, []candidate{deleting, fit(3, 100)}, becauseDiskFull, 3},
		{"no room for deletions anywhere", spent, []candidate{crammed}, becauseDiskFull, 0},
		{"a quarantine, and all others are full", decision{quarantined: true, commit: 100}, []candidate{deleting}, becauseQuarantined, 4},
		{"a full disk, and no voter has caught up", full, []candidate{fit(2, 99)}, becauseDiskFull, 0},
		{"full and slow", decision{full: true, unsynced: 2 * patience, patience: patience, durable: 100, commit: 100},
			[]candidate{fit(2, 100)}, becauseDiskFull, 2},
		{"a wrong clock, and one that is right", decision{clockWrong: true, commit: 100}, []candidate{fit(2, 110), right(3, 100)}, becauseClock, 3},
		{"a wrong clock, and none that is right", decision{clockWrong: true, commit: 100}, []candidate{fit(2, 110)}, becauseClock, 0},
		{"a full disk, and a right clock", full, []candidate{fit(2, 110), right(3, 100), right(4, 105)}, becauseDiskFull, 4},
		{"a reseed, and one that is well", decision{reseeds: true, commit: 100}, []candidate{ill(2, 110), fit(3, 100)}, becauseReseed, 3},
		{"a reseed everywhere", decision{reseeds: true, commit: 100}, []candidate{ill(2, 110), ill(3, 110)}, becauseReseed, 0},
		{"a slow disk, and one that waits for a reseed", stuck, []candidate{ill(2, 110)}, becauseDiskSlow, 0},
		{"a wrong clock, and one with a right clock that waits for a reseed", decision{clockWrong: true, commit: 100},
			[]candidate{{id: 2, match: 110, active: true, room: true, clock: true, reseeds: true}}, becauseClock, 0},
		{"a full disk, and one that waits for a reseed", full, []candidate{ill(2, 110)}, becauseDiskFull, 2},
	} {
		c.h.voters = c.voters
		if reason, to := c.h.reason(), c.h.target(); reason != c.reason || to != c.to {
			t.Errorf("%s: reason %q to %s, want %q to %s", c.name, reason, to, c.reason, c.to)
		}
	}
}
