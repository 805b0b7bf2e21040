package round

import (
	"bytes"
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

var members = []string{"a", "b"}

func report(member string, applied uint64, f Feed) Report {
	f.Name = "search"
	return Report{Member: member, Applied: applied, Feeds: []Feed{f}}
}

func TestMerge_States(t *testing.T) {
	t.Parallel()
	state := func(s string) Feed { return Feed{After: "p2", State: s, HeldBy: "why"} }
	expired, failing := state(api.FeedExpired), state(api.FeedFailing)
	cutOff := report("b", 9, state(api.FeedNormal))
	cutOff.CutOff = true
	for _, c := range []struct {
		name     string
		reports  []Report
		want     string
		expiring bool
	}{
		{"read on another member", []Report{report("a", 9, state(api.FeedUnread)), report("b", 9, Feed{After: "p2", State: api.FeedNormal, Streams: 1})}, api.FeedNormal, false},
		{"slow on another member", []Report{report("a", 9, state(api.FeedNormal)), report("b", 9, state(api.FeedSlow))}, api.FeedSlow, false},
		{"failing says more than slow", []Report{report("a", 9, failing), report("b", 8, state(api.FeedSlow))}, api.FeedFailing, false},
		{"failing, with a member absent", []Report{report("a", 9, failing)}, api.FeedFailing, false},
		{"expired, with a member absent", []Report{report("a", 9, expired)}, api.FeedExpired, false},
		{"expired, with a member cut off", []Report{report("a", 9, expired), cutOff}, api.FeedExpired, false},
		{"expired on one member", []Report{report("a", 9, expired), report("b", 9, state(api.FeedNormal))}, api.FeedNormal, true},
		{"rewound on the newer member", []Report{report("a", 8, Feed{After: "p1", State: api.FeedExpired}), report("b", 9, state(api.FeedNormal))}, api.FeedNormal, false},
	} {
		got := Merge(Round{}, members, c.reports, time.Time{})
		if f := got.Feeds[0]; f.State != c.want || (f.Expiring != "") != c.expiring {
			t.Errorf("%s: %+v, want %s", c.name, f, c.want)
		}
		slices.Reverse(c.reports)
		if other := Merge(Round{}, members, c.reports, time.Time{}); !reflect.DeepEqual(got, other) {
			t.Errorf("%s: the order of the reports matters: %+v and %+v", c.name, got, other)
		}
	}
}

// The log of a non-voter with a new disk begins at its snapshot. Its consumers get older changes from a voter.
func TestMerge_TheLogOfANonVoterIsNoCauseOfAWarning(t *testing.T) {
	t.Parallel()
	normal, expired := Feed{After: "p2", State: api.FeedNormal}, Feed{After: "p2", State: api.FeedExpired}
	for name, c := range map[string]struct {
		nonVoter, voter Feed
		warning         string
	}{
		"it lacks the changes":   {expired, normal, ""},
		"it is about to":         {Feed{After: "p2", State: api.FeedNormal, Expiring: "80%"}, normal, ""},
		"the voter is about to":  {expired, Feed{After: "p2", State: api.FeedNormal, Expiring: "80%"}, "80%"},
		"no other has them left": {normal, expired, "its changes are no longer in the log of b"},
	} {
		edge := report("a", 9, c.nonVoter)
		edge.NonVoter = true
		r := Merge(Round{}, members, []Report{edge, report("b", 9, c.voter)}, time.Time{})
		shown := api.Feed{Name: "search", State: c.nonVoter.State, Expiring: c.nonVoter.Expiring, Checkpoint: &api.Checkpoint{After: "p2"}}
		if r.Apply(&shown); r.Summary().Expiring.Cause != c.warning || shown.State != api.FeedNormal || shown.Expiring != c.warning {
			t.Errorf("%s: the round has %+v, and the non-voter shows %s, %q; want normal, %q", name, r.Feeds[0], shown.State, shown.Expiring, c.warning)
		}
	}
}

func TestMerge_PublishesLagOnlyFromCompleteRounds(t *testing.T) {
	t.Parallel()
	a := report("a", 9, Feed{After: "p2", Lag: &Lag{5000, 5000}})
	b := report("b", 8, Feed{After: "p1", Streams: 1, Lag: &Lag{9000, 700}}) // It has the stream, but not the newest checkpoint.
	if r := Merge(Round{}, members, []Report{a}, time.Unix(1, 0)); r.Feeds[0].Lag != nil || r.LagAt != nil {
		t.Errorf("an incomplete first round has a lag: %+v", r)
	}
	complete := Merge(Round{}, members, []Report{a, b}, time.Unix(2, 0))
	a = report("a", 10, Feed{After: "p2", Lag: &Lag{1, 1}})
	for _, r := range []Round{complete, Merge(complete, members, []Report{a}, time.Unix(3, 0))} {
		if *r.Feeds[0].Lag != (Lag{5000, 700}) || r.LagAt.Unix() != 2 {
			t.Errorf("lag %+v at %v, want that of the complete round", r.Feeds[0].Lag, r.LagAt)
		}
	}
}

// oneFeed is a cluster of one member with at most one feed.
type oneFeed struct {
	created chan struct{}
	asked   int
}

func (c *oneFeed) AnyNamed() (bool, func(context.Context), error) {
	select {
	case <-c.created:
		return true, nil, nil
	default:
		return false, func(context.Context) { <-c.created }, nil
	}
}

func (c *oneFeed) LeaderRound(context.Context) (Round, bool) { return Round{}, false }

func (c *oneFeed) Reports(context.Context) ([]string, []Report) {
	c.asked++
	return []string{"a"}, []Report{report("a", 1, Feed{State: api.FeedFailing, HeldBy: "HTTP 500"})}
}

func TestMonitor_AsksOnlyWithFeedsAndLogsAChangeOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		c := &oneFeed{created: make(chan struct{})}
		m := &Monitor{Cluster: c, Feeds: c, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		ctx, cancel := context.WithCancel(t.Context())
		go m.Run(ctx)
		time.Sleep(time.Hour)
		close(c.created)
		time.Sleep(5 * Period)
		m.Gather(ctx)
		cancel()
		synctest.Wait()
		if c.asked != 6 {
			t.Errorf("%d rounds, want one for each period since the feed was created", c.asked)
		}
		if n := strings.Count(log.String(), `state=failing was=normal cause="HTTP 500"`); n != 1 || m.Summary().Failing.Count != 1 {
			t.Errorf("summary %+v, log:\n%s", m.Summary(), &log)
		}
	})
}

func TestMerge_WarnsOnlyIfHalfOfTheVotersLackTheChanges(t *testing.T) {
	t.Parallel()
	voters := []string{"a", "b", "c", "d"}
	for lacking, want := range []bool{false, false, true, true} {
		var reports []Report
		for i, name := range voters {
			f := Feed{After: "p2", State: api.FeedNormal}
			if i < lacking {
				f.State = api.FeedExpired
			}
			reports = append(reports, report(name, 9, f))
		}

		got := Merge(Round{}, voters, reports, time.Time{}).Feeds[0]
		if got.State != api.FeedNormal || (got.Expiring != "") != want {
			t.Errorf("%d of 4 voters lack the changes: the feed is %s, expiring %q", lacking, got.State, got.Expiring)
		}
	}
}
