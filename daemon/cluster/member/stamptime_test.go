package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// testClocks are those of the first of three voters. The true time is start plus elapsed.
type testClocks struct {
	*clocks
	elapsed, wrong time.Duration // wrong is how far the wall clock of this member is ahead
}

var clocksStart = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func newTestClocks() *testClocks {
	c := &testClocks{}
	book := &AddressBook{}
	var roster membership.Roster
	for id := range ident.MemberID(3) {
		roster.Members = append(roster.Members, membership.Member{ID: id + 1, Role: membership.RoleVoter})
	}
	book.mu.roster = roster
	c.clocks = &clocks{maxDrift: 500 * time.Millisecond, book: book, self: func() ident.MemberID { return 1 }}
	c.read = func() (time.Duration, time.Time) { return c.elapsed, clocksStart.Add(c.elapsed + c.wrong) }
	c.mu.peers = map[ident.MemberID]clockNote{}
	return c
}

// measure notes that the clock of a peer seems to be ahead by so much, give or take an error.
func (c *testClocks) measure(id ident.MemberID, ahead, giveOrTake time.Duration) {
	c.mu.peers[id] = clockNote{Clock: peer.Clock{Time: clocksStart.Add(c.elapsed + ahead), Error: giveOrTake}, read: c.elapsed}
}

func (c *testClocks) want(t *testing.T, last time.Time, off time.Duration, doubt ident.Doubt) {
	t.Helper()
	c.elapsed += time.Second
	now, got := c.StampTime(ident.MakeStamp(last.UnixMilli()))
	if is := now.Sub(clocksStart.Add(c.elapsed)); (is-off).Abs() > 10*time.Millisecond || got != doubt {
		t.Errorf("the time of the log is off by %v with the doubt %d, want %v and %d", is, got, off, doubt)
	}
}

func TestStampTime_AfterAnOutage(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	last := clocksStart.Add(-time.Hour)
	for _, c := range []struct {
		name           string
		own, peer, off time.Duration
	}{
		{"the other clock is ahead", 0, 2 * time.Second, 0},
		{"the other clock is behind", 0, -2 * time.Second, -2 * time.Second},
		{"this clock is a day ahead", 24 * time.Hour, 0, 0},
		{"the other clock was never set", 0, -50 * 365 * 24 * time.Hour, -time.Hour - time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			clocks := newTestClocks()
			clocks.wrong = c.own
			clocks.measure(2, c.peer, ms)
			clocks.want(t, last, c.off, ident.MayBeLater)
			clocks.measure(3, 0, ms)
			clocks.want(t, last, 0, ident.Exact)
		})
	}
}

// A peer that gets a ping late reads its clock at the end of the round trip, so it seems to be ahead by half of that.
func TestStampTime_IgnoresASlowPing(t *testing.T) {
	t.Parallel()
	c := newTestClocks()
	c.measure(2, 450*time.Millisecond, 451*time.Millisecond)
	c.want(t, clocksStart.Add(-time.Minute), 0, ident.Exact)

	c = newTestClocks()
	c.measure(2, time.Second, 1001*time.Millisecond)
	c.measure(3, time.Second, 1001*time.Millisecond)
	c.want(t, clocksStart.Add(-time.Minute), 0, ident.Exact)
}

func TestStampTime_IsInDoubtWhileTheClocksHaveJumped(t *testing.T) {
	t.Parallel()
	for jump, doubt := range map[time.Duration]ident.Doubt{time.Minute: ident.MayBeLater, -time.Minute: ident.MayDiffer} {
		c := newTestClocks()
		c.measure(2, 0, time.Millisecond)
		c.want(t, clocksStart, 0, ident.Exact)
		c.wrong = jump
		c.measure(2, jump, time.Millisecond)
		c.want(t, clocksStart, 0, doubt)
		if off := c.TimeReached().Sub(clocksStart.Add(c.elapsed + min(jump, 0))); off.Abs() > 10*time.Millisecond {
			t.Errorf("after a jump of %v, the time that was reached is off by %v", jump, off)
		}
	}
}
