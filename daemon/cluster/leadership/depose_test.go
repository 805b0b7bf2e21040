package leadership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// secondsOfIgnoring runs member 2 of three for a minute, in which it cannot forward to the leader 1, and the probes of
// member 3 have waited for otherWaitsMS. It returns the seconds in which the leader is ignored.
func secondsOfIgnoring(t *testing.T, otherWaitsMS int) (seconds []int) {
	t.Helper()
	var roster membership.Roster
	for id := range ident.MemberID(3) {
		roster.Members = append(roster.Members, membership.Member{ID: id + 1, Role: membership.RoleVoter})
	}

	o := Options{
		Self: func() ident.MemberID { return 2 }, Roster: func() membership.Roster { return roster },
		Tick: 100 * time.Millisecond, ElectionTicks: 10, Logger: slog.New(slog.DiscardHandler), Journal: journal.New(journal.Options{}),
	}
	o.Monitor = progress.NewMonitor(progress.Options{
		Self: o.Self, Roster: o.Roster, Beat: beat.New(),
		Replica: func() (api.Measurements, ident.MemberID) { return api.Measurements{}, 1 },
		Probes: progress.Probes{
			Streams: func(ident.MemberID) progress.Streams { return progress.Streams{Open: true, LastReceived: time.Now()} },
			Forward: func(context.Context, string, int) error { return errors.New("no response") },
			Connect: func(context.Context, string, int) (float64, string) { return 0, "" },
			Drilled: func() bool { return false },
			Full:    func() bool { return false },
		},
	})
	var running sync.WaitGroup
	running.Go(func() { o.Monitor.Run(t.Context()) })
	t.Cleanup(running.Wait)

	l := New(o)
	for second := 1; second <= 60; second++ {
		o.Monitor.Reported(3, fmt.Appendf(nil, `{"forward": {"waiting_ms": %d}}`, otherWaitsMS), 0)
		time.Sleep(time.Second)
		synctest.Wait()

		l.watchLeader(1)
		if l.Ignores(3) {
			t.Fatal("a follower is ignored")
		}
		if l.Ignores(1) {
			seconds = append(seconds, second)
		}
	}
	return seconds
}

func TestWatchLeader_IgnoresALeaderThatAMajorityCannotReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = "[9 10 11 12 13 14 39 40 41 42 43 44]"
		if got := fmt.Sprint(secondsOfIgnoring(t, 6000)); got != want {
			t.Errorf("the leader is ignored in the seconds %s, want %s: for one election, and again only after a pause", got, want)
		}
	})
}

func TestWatchLeader_FollowsALeaderThatTheOthersReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := secondsOfIgnoring(t, 0); got != nil {
			t.Errorf("the leader is ignored in the seconds %v", got)
		}
	})
}
