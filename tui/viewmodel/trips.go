package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// tripsTime is how long round-trip samples are kept. Individual samples vary with load, so the minimum over
// this window is used as the network latency.
const tripsTime = 3 * time.Second

// trips holds recent round-trip times between a member and the leader, in milliseconds.
type trips struct {
	leader   string
	readings []reading
}

// add returns t updated with r's round-trip time from st. The history is reset if st has no measurement or
// the leader has changed.
func (t trips) add(st *api.Status, r *api.Region, at time.Time) trips {
	leader := slices.IndexFunc(st.Regions, func(other api.Region) bool { return other.IsLeader })
	if leader < 0 || r.IsLeader {
		return trips{}
	}

	// The leader reports no links to non-voters, but each of them reports its own to the leader.
	links := st.Regions[leader].Links
	peer := r.Name
	if r.Role == api.RoleNonVoter {
		links = r.Links
		peer = st.Regions[leader].Name
	}

	i := slices.IndexFunc(links, func(l api.Link) bool { return l.Peer == peer })
	if i < 0 || !links[i].Up || links[i].RTTMS == nil {
		return trips{}
	}

	next := trips{leader: st.Regions[leader].Name}
	if t.leader == next.leader {
		next.readings = slices.DeleteFunc(slices.Clone(t.readings), func(old reading) bool { return at.Sub(old.at) >= tripsTime })
	}
	next.readings = append(next.readings, reading{at, float64(*links[i].RTTMS)})
	return next
}

// lowest returns the shortest round trip; 0 if none is known.
func (t trips) lowest() (lowest time.Duration) {
	for i, r := range t.readings {
		if trip := time.Duration(r.value) * time.Millisecond; i == 0 || trip < lowest {
			lowest = trip
		}
	}
	return lowest
}
