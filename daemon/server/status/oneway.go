package status

import (
	"cmp"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// recentContact is how long after its last contact a peer may still be running or restarting.
const recentContact = time.Minute

// oneWayPeers tracks the peers that contact this member but accept no connections, as behind a firewall.
// Their last contact never ages, so it cannot show how long they have been unavailable.
type oneWayPeers struct {
	mu    sync.Mutex
	since map[ident.MemberID]time.Time
}

// observe records the state of the links, and returns the value of api.LocalStatus.OneWayMS.
func (o *oneWayPeers) observe(now time.Time, peers []peer.PeerStatus, probed map[string]api.LinkMeasurements) map[string]int64 {
	o.mu.Lock()
	defer o.mu.Unlock()

	since := map[ident.MemberID]time.Time{}
	durations := map[string]int64{}
	for _, p := range peers {
		accepts := linked(p, now) && probed[p.ID.String()].NewFailure == ""
		if accepts || now.Sub(p.LastContact) >= recentContact {
			continue
		}

		since[p.ID] = cmp.Or(o.since[p.ID], now)
		durations[p.ID.String()] = millisSince(since[p.ID], now)
	}

	o.since = since
	return durations
}

// oneWayMS returns the value of api.LocalStatus.OneWayMS for this member, self. It must be called every second.
func (s *Self) oneWayMS(self ident.MemberID) map[string]int64 {
	if s.opts.Peers == nil {
		return nil
	}

	var probed map[string]api.LinkMeasurements
	if s.opts.Progress != nil {
		probed = s.opts.Progress.Judged().Measured(self).Links
	}
	return s.oneWay.observe(time.Now(), s.opts.Peers(), probed)
}

// oneWayMS returns the value of api.Region.OneWayMS for r. It uses the shortest time that a voter reports,
// because a longer one may only reflect that voter's own link.
func (v *view) oneWayMS(r *Report) (shortest int64) {
	for _, witness := range v.rows {
		if witness.Local == nil || witness.Member.Role != api.RoleVoter {
			continue
		}
		if ms := witness.Local.OneWayMS[r.Member.ID]; ms > 0 {
			shortest = min(cmp.Or(shortest, ms), ms)
		}
	}
	return shortest
}
