package member

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// A flapping peer would push everything else out of the journal overnight. After mostLosses disconnects
// within lossWindow, further ones are only recorded if they last for longLoss.
const (
	mostLosses = 30
	lossWindow = time.Hour
	longLoss   = time.Minute
)

// connected tracks the stream to each peer that has ever been reached. It is safe for concurrent use.
type connected struct {
	mu    sync.Mutex
	peers map[ident.MemberID]*connection
}

type connection struct {
	open       bool
	recordedUp bool        // whether the last recorded event was a connect
	lostAt     time.Time   // time of the last disconnect, or zero
	losses     []time.Time // recently recorded disconnects
}

// set records whether the stream to peer id is open. silence is the time since the peer's last message. It
// returns whether the change warrants an event and, on a reconnect, how long the peer was away.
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
		p.lostAt = now.Add(-silence) // Backdate it: the stream to a frozen member takes ten seconds to break.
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
