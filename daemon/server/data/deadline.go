package data

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// defaultDeadline is the default value of ShardOptions.Deadline.
	defaultDeadline = time.Second

	// readRoundTrips is the number of round trips budgeted for a read: three to set up a connection and one
	// per round, plus slack because each round gets only part of the remaining time.
	readRoundTrips = 12
)

// deadline returns the timeout for reading the shards in p. A timeout equal to the default is extended for
// distant replicas. Any other value is the operator's guarantee to clients, and is used as is.
func (s *Shards) deadline(p shard.Placement) time.Duration {
	if s.Deadline != defaultDeadline || s.Distance == nil {
		return s.Deadline
	}

	self, _ := s.data.opts.Member.Roster().Named(s.data.name)
	var farthest time.Duration
	for number := 1; number <= len(p.Shards); number++ {
		farthest = max(farthest, nearest(p.Members(number), self.ID, s.Distance))
	}
	return max(s.Deadline, readRoundTrips*min(farthest, peer.MaxRoundTrip))
}

// nearest returns the round-trip time to the nearest running holder, or 0 if none is running or self is a
// holder.
func nearest(holders []ident.MemberID, self ident.MemberID, distance func(ident.MemberID) peer.Distance) (roundTrip time.Duration) {
	if slices.Contains(holders, self) {
		return 0
	}

	for _, id := range holders {
		d := distance(id)
		if d.Heard && (roundTrip == 0 || d.RoundTrip < roundTrip) {
			roundTrip = d.RoundTrip
		}
	}
	return roundTrip
}
