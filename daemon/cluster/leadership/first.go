package leadership

import (
	"context"
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/model/membership"
)

// First begins the first campaign, in two cases in which no timeout is needed: this member is alone, or it has just
// created the cluster, so that there cannot be a leader. It campaigns as soon as a majority is connected. A member whose
// replica is not open yet ignores the request for its vote, so RunFirst campaigns repeatedly until there is a leader.
func (l *Leadership) First() {
	l.first.Store(true)
	l.CampaignFirst()
}

// CampaignFirst campaigns if this member may campaign first and a majority is connected. It is called whenever a peer was
// connected, and not after a failure: a campaign sends messages, which can fail again.
func (l *Leadership) CampaignFirst() {
	roster := l.opts.Roster()
	connected := slices.DeleteFunc(slices.Clone(l.opts.Connected()), roster.IsNonVoter)
	enough := len(connected)+1 >= membership.Majority(len(roster.Core()))
	if o := l.opts.Participating(); enough && l.mayCampaignFirst() && o != nil && o.Replica.Status().State != raft.StateCandidate {
		o.Replica.Campaign()
	}
}

// mayCampaignFirst reports whether this member may campaign first, and there was no leader yet.
func (l *Leadership) mayCampaignFirst() bool {
	if o := l.opts.Participating(); l.first.Load() && o != nil && o.Replica.Status().Leader != 0 {
		l.first.Store(false)
	}
	return l.first.Load()
}

// RunFirst campaigns again with every tick, until there is a leader or ctx ends.
func (l *Leadership) RunFirst(ctx context.Context) {
	pulse := l.opts.Beat.Every(l.opts.Tick)
	defer pulse.Stop()
	for l.mayCampaignFirst() {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
			l.CampaignFirst()
		}
	}
}
