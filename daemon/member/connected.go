package member

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
)

// A peer that flaps would push everything else out of the journal within a night. Once mostLosses of it have been recorded within
// lossWindow, another one is only recorded when it has lasted for longLoss.
const (
	mostLosses = 30
	lossWindow = time.Hour
	longLoss   = time.Minute
)

// connected has the state of the stream to each peer that has ever been reached. It is safe for concurrent use.
type connected struct {
	mu    sync.Mutex
	peers map[ident.MemberID]*connection
}

type connection struct {
	open       bool
	recordedUp bool        // the last event about it says that it is open
	lostAt     time.Time   // when it was last lost; zero: never
	losses     []time.Time // that were recorded lately
}

// set stores whether a peer is connected, from which nothing has arrived for silence. It returns whether that is worth an event and,
// if the peer is back, how long it was away.
func (c *connected) set(id ident.MemberID, open bool, now time.Time, silence time.Duration) (news bool, away time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	p := c.peers[id]
	if p == nil && !open {
		return false, 0
	}
	if p == nil {
		if c.peers == nil {
			c.peers = map[ident.MemberID]*connection{}
		}
		p = &connection{}
		c.peers[id] = p
	}

	if p.open && !open {
		p.lostAt = now.Add(-silence) // The stream to a member that is frozen breaks only after ten seconds.
	}
	p.open = open
	if p.recordedUp == open {
		return false, 0
	}

	if open {
		p.recordedUp = true
		if !p.lostAt.IsZero() {
			away = now.Sub(p.lostAt)
		}
		return true, away
	}

	p.losses = slices.DeleteFunc(p.losses, func(at time.Time) bool { return now.Sub(at) > lossWindow })
	if len(p.losses) >= mostLosses && now.Sub(p.lostAt) < longLoss {
		return false, 0
	}
	p.recordedUp, p.losses = false, append(p.losses, now)
	return true, 0
}

// follow drops removed members.
func (c *connected) follow(r membership.Roster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.peers, func(id ident.MemberID, _ *connection) bool { return r.Removed(id) })
}

// all returns the peers whose stream is open, in any order.
func (c *connected) all() (ids []ident.MemberID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, p := range c.peers {
		if p.open {
			ids = append(ids, id)
		}
	}
	return ids
}
