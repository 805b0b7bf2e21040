package ops

import (
	"context"
	"log/slog"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	// PathProbe is the route of Membership.Probe.
	PathProbe = "/cluster/probe"

	// probeWithin limits a probe, including the request to the leader.
	probeWithin = 7 * time.Second
)

// Probe has the voters store an entry that has no effect, so that the status shows which of them can. It runs on the
// leader.
func (o Membership) Probe(ctx context.Context) (api.Probed, error) {
	ctx, cancel := status.Half(ctx)
	defer cancel()

	unconfirmed, err := o.opts.Member.ProbeVoters(ctx)
	return api.Probed{Unconfirmed: append([]string{}, unconfirmed...)}, err
}

// probe has the leader probe the voters and the members named in also, using at most a quarter of the time remaining in
// ctx. A failure is only logged, because a cluster without a leader or a quorum must remain repairable.
func (s *shared) probe(ctx context.Context, also ...string) {
	limit := probeWithin
	if until, ends := ctx.Deadline(); ends {
		limit = min(limit, time.Until(until)/4)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	// A leader whose own disk hangs is deposed during the probe, and its successor has to repeat it.
	var probedAddr string
	for ctx.Err() == nil {
		leader, err := s.opts.Self.Leader()
		isUnprobedPeer := !leader.Self && leader.Addr != "" && leader.Addr != probedAddr
		switch {
		case leader.Self:
			_, err = s.opts.Member.ProbeVoters(ctx, also...)
		case isUnprobedPeer:
			request := proxy.Post(status.ClusterText(s.opts.Self.Cluster()), PathProbe, api.ProbeRequest{})
			_, err = proxy.Ask[api.Probed](ctx, s.opts.Remote, leader.Addr, request)
		}
		if err != nil {
			s.opts.Logger.Debug("voters not probed", slog.Any("err", err))
		}

		if !isUnprobedPeer {
			return
		}
		probedAddr = leader.Addr
	}
}
