package lifecycle

import (
	"sync"

	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// current is the opening of the replica that is in use.
type current struct {
	dir *datadir.Dir
	mu  struct {
		sync.RWMutex
		now    *Opening            // nil: the replica was never opened, and no data is being received
		booted *peer.GroupPosition // where the replica was when this process first opened it; nil: not yet
		closed bool
	}
}

// Current returns the replica and its data as they are now; nil: there are none.
func (c *current) Current() *Opening {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.mu.now == nil {
		return nil
	}
	now := *c.mu.now
	return &now
}

// Replica returns the replica if its data may be served, or ErrNoData, ErrInstalling or a *QuarantinedError.
func (c *current) Replica() (*replica.Replica, error) {
	switch o := c.Current(); {
	case o == nil:
		return nil, ErrNoData
	case o.Quarantine != nil:
		return nil, &QuarantinedError{Quarantine: *o.Quarantine}
	case o.Replica == nil:
		return nil, ErrInstalling
	default:
		return o.Replica, nil
	}
}

// Sound returns the open replica with its data, if they may be served; nil: they may not.
func (c *current) Sound() *Opening {
	if o := c.Current(); o != nil && o.Replica != nil && o.Quarantine == nil {
		return o
	}
	return nil
}

// Participating returns the replica with its data if it takes part in raft: it is open and its log is sound, whatever its
// state is. nil: it does not.
func (c *current) Participating() *Opening {
	if o := c.Current(); o != nil && o.TakesPart() {
		return o
	}
	return nil
}

// SetRoom passes the free space of the disk to the replica.
func (c *current) SetRoom(r space.Room) {
	if o := c.Current(); o != nil && o.Replica != nil {
		o.Replica.SetRoom(r)
	}
}

// Positions returns how far the replica is durable, if it takes part, and how far it was when this process first
// opened it; nil: not known.
func (c *current) Positions() (now, booted []peer.GroupPosition) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if o := c.mu.now; o != nil && o.TakesPart() {
		now = append(now, c.position(o.Replica))
	}
	if c.mu.booted != nil {
		booted = append(booted, *c.mu.booted)
	}
	return now, booted
}

// position returns how far an open replica is durable, which covers everything that it has acknowledged. The term is
// read last, because it is never behind the log.
func (c *current) position(r *replica.Replica) peer.GroupPosition {
	last := r.Durable()
	return peer.GroupPosition{LastDurable: last, Term: c.dir.Vote(0).Term}
}
