package daemon

import (
	"context"

	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
)

// makeFeedRounds creates the monitor that publishes the health of the named change feeds.
func (d *Daemon) makeFeedRounds(feeds *changefeed.Source, cluster *status.Cluster) {
	d.feedRounds = &round.Monitor{Cluster: status.Feeds{Cluster: cluster, Measure: feeds.Report}, Feeds: feeds, Logger: d.log}
	d.registry.MustRegister(d.feedRounds)
	feeds.Rounds, d.feeds = d.feedRounds, feeds
	feeds.KeepFrom = func(percent int64) uint64 {
		c := d.opts.Config
		room := d.member.Disk().FeedLogBytes(d.member.LogBytes(), c.Feeds.RetainBytes)
		kept := max(room, c.Replication.LogKeep)
		return d.member.LogKeepFrom(kept / 100 * percent)
	}
}

// runFeedRounds runs the change feed monitor until the daemon stops.
func (d *Daemon) runFeedRounds() {
	ctx, cancel := context.WithCancel(context.Background())
	d.run("rounds of change feeds", func() error {
		d.feedRounds.Run(ctx)
		return nil
	}, func(context.Context) error {
		cancel()
		return nil
	})
}
