package status

import (
	"context"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Paths at which a member serves its change feed report, and the round that it has gathered, to its peers.
const (
	PathFeedReport = "/internal/feeds/report"
	PathFeedRound  = "/internal/feeds/round"
)

// Feeds exchanges reports on the change feeds between members. It implements round.Cluster. The reports are not part of
// the local status, which is read far more often and must not grow with the number of feeds.
type Feeds struct {
	Cluster *Cluster
	Measure func() (round.Report, error) // on this member
}

// Report returns the report of this member.
func (f Feeds) Report() (round.Report, error) {
	r, err := f.Measure()
	own := Report{Local: new(f.Cluster.self.Local())}
	r.Member, r.CutOff = own.Local.Name, own.cutOff()
	return r, err
}

// Reports implements round.Cluster.
func (f Feeds) Reports(ctx context.Context) (members []string, reports []round.Report) {
	c := f.Cluster
	rows := c.self.rows()
	answers, errs := make([]round.Report, len(rows)), make([]error, len(rows))
	var asked sync.WaitGroup
	for i, r := range rows {
		asked.Go(func() {
			if r.Member.Name == c.self.name {
				answers[i], errs[i] = f.Report()
				return
			}

			ctx, cancel := c.toDecide(ctx, r.Member.GRPCAddr)
			defer cancel()
			answers[i], errs[i] = proxy.Ask[round.Report](ctx, c.opts.Remote, r.Member.GRPCAddr, proxy.Get(PathFeedReport))
		})
	}
	asked.Wait()
	for i, r := range rows {
		if r.Member.Role != api.RoleNonVoter {
			members = append(members, r.Member.Name)
		}
		if errs[i] == nil && answers[i].Member == r.Member.Name && answers[i].Cluster == c.self.Cluster().String() {
			answers[i].NonVoter = r.Member.Role == api.RoleNonVoter
			reports = append(reports, answers[i])
		}
	}
	return members, reports
}

// feeds returns which members have the unread changes of each named feed. It asks nobody if there are no such feeds.
func (c *Cluster) feeds(ctx context.Context) []forecast.Feed {
	if c.opts.MeasureFeeds == nil {
		return nil
	}
	if own, err := c.opts.MeasureFeeds(); err != nil || len(own.Feeds) == 0 {
		return nil
	}

	_, reports := Feeds{Cluster: c, Measure: c.opts.MeasureFeeds}.Reports(ctx)
	return round.Holdings(reports)
}

// LeaderRound implements round.Cluster.
func (f Feeds) LeaderRound(ctx context.Context) (round.Round, bool) {
	c := f.Cluster
	own := Report{Local: new(c.self.Local())}
	g := own.group()
	if g == nil || g.Leader == nil || *g.Leader == own.Local.ID {
		return round.Round{}, false
	}
	ctx, cancel := c.Within(ctx)
	defer cancel()
	for _, r := range c.self.rows() {
		if r.Member.ID == *g.Leader {
			got, err := proxy.Ask[round.Round](ctx, c.opts.Remote, r.Member.GRPCAddr, proxy.Get(PathFeedRound))
			return got, err == nil && got.Cluster == own.Local.ClusterID
		}
	}
	return round.Round{}, false
}
