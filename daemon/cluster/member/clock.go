package member

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member/logtime"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// ClockStatus is the clock of a peer, as the last ping found it.
type ClockStatus struct {
	ID   ident.MemberID
	Name string
	peer.Clock
	// Wrong: it is a voter, and most voters' clocks agree on another time.
	Wrong bool
}

// Clocks reads the clocks of the machine: the monotonic one, from any moment on, and the wall clock.
type Clocks func() (monotonic time.Duration, wall time.Time)

// clocks compares the clocks of the members, and runs the time of the log.
type clocks struct {
	read     Clocks
	maxDrift time.Duration
	book     *AddressBook
	self     func() ident.MemberID
	journal  *journal.Journal

	logTime struct {
		sync.Mutex // lock order: logTime -> mu
		clock      logtime.Clock
	}
	mu struct {
		sync.Mutex
		peers map[ident.MemberID]clockNote // that have answered a ping
	}
}

// clockNote is what is known of a peer's clock.
type clockNote struct {
	peer.Clock
	read   time.Duration // when, by the monotonic clock of this process
	skewed bool          // and an event says so
}

// PeerClock stores what a ping measured of a peer's clock. It records an event when the clock becomes wrong, and
// another one when it is right again.
func (c *clocks) PeerClock(id ident.MemberID, found peer.Clock) {
	read, _ := c.read()
	c.mu.Lock()
	was := c.mu.peers[id]
	now := clockNote{found, read, skewed(was.skewed, found.Skew, found.Error, c.maxDrift)}
	c.mu.peers[id] = now
	c.mu.Unlock()
	if now.skewed == was.skewed {
		return
	}
	name := c.book.Roster().NameOf(id)
	c.journal.Add(journal.ClockSkewed{ID: id, Name: name, SkewMS: found.Skew.Milliseconds(), LimitMS: c.maxDrift.Milliseconds(), Wrong: now.skewed})
}

// follow forgets the clocks of removed members.
func (c *clocks) follow(r membership.Roster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.peers, func(id ident.MemberID, _ clockNote) bool { return r.Removed(id) })
}

// run lets the time of the log follow the clocks, also between requests, until ctx ends.
func (c *clocks) run(ctx context.Context, b beat.Beat) {
	for range b.Ticks(ctx, time.Second) {
		c.LogTime(0)
	}
}

// LogTime returns the time of the log: of entries that this member appends as a leader, of writes that it
// takes into its outbox, and of the present where the age of signals matters. last is the newest stamp that
// the caller knows, or 0.
func (c *clocks) LogTime(last ident.Stamp) time.Time {
	now, _ := c.StampTime(last)
	return now
}

// TimeReached returns the time of the log or, while that is ahead of the voters' clocks, their time.
func (c *clocks) TimeReached() time.Time {
	now := c.LogTime(0)
	c.logTime.Lock()
	defer c.logTime.Unlock()
	return now.Add(-c.logTime.clock.Ahead())
}

// StampTime is LogTime, and says how the true time may differ.
func (c *clocks) StampTime(last ident.Stamp) (time.Time, ident.Doubt) {
	c.logTime.Lock()
	defer c.logTime.Unlock()
	elapsed, wall := c.read()
	clock, witness := &c.logTime.clock, wall
	var floor time.Time
	now, ok := clock.Now(elapsed, last, func() (time.Time, bool) {
		all := c.voters()
		floor = all.floor
		return all.middle.Nearest(wall), all.agree
	})
	if !ok { // nothing is in the log that a wrong clock could harm
		return wall, ident.Exact
	}
	if !floor.IsZero() { // The clocks of a majority are known, and only their agreement counts.
		now, witness = clock.Raise(floor, now), time.Time{}
	}
	return now, clock.Doubt(last, witness, c.maxDrift)
}

// all returns the clocks of the other members of the roster.
func (c *clocks) all() []ClockStatus {
	voters := c.voters()
	roster := c.book.Roster()
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]ClockStatus, 0, len(c.mu.peers))
	for _, x := range roster.Members {
		if note, ok := c.mu.peers[x.ID]; ok {
			all = append(all, ClockStatus{x.ID, x.Name, note.Clock, voters.Wrong(x.ID)})
		}
	}
	slices.SortFunc(all, func(a, b ClockStatus) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// voterClocks are the clocks of the voters at one moment, as this member knows them.
type voterClocks struct {
	known  map[ident.MemberID]logtime.Reading
	middle logtime.Reading // only if most of them agree
	agree  bool
	floor  time.Time     // see logtime.Floor
	limit  time.Duration // Options.MaxDrift
}

func (c *clocks) voters() voterClocks {
	all := voterClocks{known: map[ident.MemberID]logtime.Reading{}, limit: c.maxDrift}
	elapsed, wall := c.read()
	roster, self := c.book.Roster(), c.self()
	c.mu.Lock()
	defer c.mu.Unlock()
	voters := 0
	for _, x := range roster.Members {
		if x.Role != membership.RoleVoter {
			continue
		}
		voters++
		if note, ok := c.mu.peers[x.ID]; x.ID == self {
			all.known[x.ID] = logtime.Reading{Time: wall}
		} else if ok {
			all.known[x.ID] = logtime.Reading{Time: note.Time.Add(elapsed - note.read), Error: note.Error}
		}
	}
	known := slices.Collect(maps.Values(all.known))
	all.middle, all.agree = logtime.Middle(known, voters, all.limit)
	all.floor = logtime.Floor(known, voters)
	return all
}

// Wrong reports whether most clocks agree, and that of id is surely wrong.
func (all voterClocks) Wrong(id ident.MemberID) bool {
	c, ok := all.known[id]
	off, unsure := c.Off(all.middle)
	return ok && all.agree && skewed(false, off, unsure, all.limit)
}

// Right reports whether most clocks agree, and that of id is surely well within the limit: it will not find
// itself wrong when it leads.
func (all voterClocks) Right(id ident.MemberID) bool {
	c, ok := all.known[id]
	off, unsure := c.Off(all.middle)
	return ok && all.agree && !skewed(true, off, unsure, all.limit)
}

// skewed reports whether a clock is wrong: surely further away than limit, or, where it was before, not
// surely within half of it. The gap keeps a clock at the limit from causing one event after the other.
func skewed(was bool, off, unsure, limit time.Duration) bool {
	if was {
		return off.Abs()+unsure > limit/2
	}
	return off.Abs()-unsure > limit
}
