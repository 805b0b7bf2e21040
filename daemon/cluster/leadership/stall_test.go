package leadership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	slowRate = 64_000
	fastRate = 100_000_000
)

var stalledLeader = peer.Bypass{Leader: 1, CommitStalled: 200 * time.Millisecond, BytesPerSecond: slowRate, RoundTrip: time.Millisecond}

func TestJudgeBypass(t *testing.T) {
	t.Parallel()
	now := time.Now()
	measured := func(rate float64, ago time.Duration) bandwidth { return bandwidth{rate, now.Add(-ago)} }

	committing, distant, broken := stalledLeader, stalledLeader, stalledLeader
	committing.CommitStalled = 0
	distant.RoundTrip = 300 * time.Millisecond
	broken.BytesPerSecond = 100

	for name, tc := range map[string]struct {
		bypass       peer.Bypass
		own          bandwidth
		accept, test bool
	}{
		"the leader commits":          {bypass: committing, own: measured(fastRate, 0), accept: true},
		"never measured":              {bypass: stalledLeader, test: true},
		"better links":                {bypass: stalledLeader, own: measured(fastRate, time.Second)},
		"slightly better links":       {bypass: stalledLeader, own: measured(2*slowRate, time.Second), accept: true},
		"links too slow to measure":   {bypass: stalledLeader, own: measured(0, time.Second), accept: true},
		"slow links a while ago":      {bypass: stalledLeader, own: measured(0, retestAfter), accept: true, test: true},
		"slow links long ago":         {bypass: stalledLeader, own: measured(0, resultLasts), test: true},
		"a commit on its round trip":  {bypass: distant},
		"the leader's link is broken": {bypass: broken},
	} {
		if accept, test := judgeBypass(tc.bypass, tc.own, now); accept != tc.accept || test != tc.test {
			t.Errorf("%s: accept is %t and test is %t, want %t and %t", name, accept, test, tc.accept, tc.test)
		}
	}
}

// shapedLink is a link behind a token bucket. A rate of 0 means that its other end is down.
type shapedLink struct{ rate, burstBytes float64 }

func (l shapedLink) transfer(ctx context.Context, bytes int) (float64, string) {
	if l.rate == 0 {
		return 0, "refused"
	}

	took := time.Millisecond + time.Duration(max(float64(bytes)-l.burstBytes, 0)/l.rate*float64(time.Second))
	if !beat.Sleep(ctx, took) {
		return fastRate, "" // an upper bound
	}
	return float64(bytes) / took.Seconds(), ""
}

func TestAcceptsBypass_OnlyIfNoBetterMajorityExists(t *testing.T) {
	t.Parallel()
	fast, slow, down := shapedLink{rate: fastRate}, shapedLink{rate: slowRate}, shapedLink{}

	for name, tc := range map[string]struct {
		links  []shapedLink // from member 2 to the voters from 3 on
		accept bool
	}{
		"a fast link":                {links: []shapedLink{fast}},
		"a slow link":                {links: []shapedLink{slow}, accept: true},
		"a slow link with a burst":   {links: []shapedLink{{rate: slowRate, burstBytes: 256 << 10}}, accept: true},
		"the other follower is down": {links: []shapedLink{down}, accept: true},
		"two voters":                 {accept: true},
		"a fast majority of five":    {links: []shapedLink{fast, slow, fast}},
		"a fast minority of five":    {links: []shapedLink{slow, down, fast}, accept: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var roster membership.Roster
				links := map[string]shapedLink{}
				for i := range 2 + len(tc.links) {
					id := ident.MemberID(i + 1)
					roster.Members = append(roster.Members, membership.Member{ID: id, Role: membership.RoleVoter, GRPCAddr: id.String()})
					if i >= 2 {
						links[id.String()] = tc.links[i-2]
					}
				}

				l := New(Options{
					Self:     func() ident.MemberID { return 2 },
					Roster:   func() membership.Roster { return roster },
					Distance: func(string) peer.Distance { return peer.Distance{} },
					Connect: func(ctx context.Context, addr string, bytes int) (float64, string) {
						return links[addr].transfer(ctx, bytes)
					},
				})
				go l.RunBandwidthTests(t.Context())

				if l.AcceptsBypass(stalledLeader) {
					t.Error("a heartbeat was accepted before the test")
				}
				beat.Sleep(t.Context(), quickTransfer+longestTransfer+time.Second)
				if got := l.AcceptsBypass(stalledLeader); got != tc.accept {
					t.Errorf("accepted is %t after the test, want %t", got, tc.accept)
				}
			})
		})
	}
}
