package doctor

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// ClientAccess is the name of the check that fails if a running member does not respond at a client address.
const ClientAccess = "client_access"

// outageLimit is how long writes may stop without a page, in milliseconds. It allows for an election or a leadership
// transfer. The rest of 30 seconds goes to the next disk test of an idle member, a scrape and a rule evaluation.
const outageLimit = 8_000

// outageDuration measures how long the cluster has been unable to commit writes.
func outageDuration(s Input) measured {
	if s.Outage != nil {
		return measured{value: new(s.Outage.DurationMS), detail: s.Outage.Why()}
	}

	leaderResponds := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Reachable })
	if !leaderResponds || s.Quorum.Up < s.Quorum.Needed {
		return measured{detail: "no leader with a quorum reports it"}
	}
	return measured{value: new(int64(0))}
}

// failedAddresses counts the client addresses at which a running member should have responded, but none did.
func failedAddresses(s Input) measured {
	access := forecast.PictureOf(s.Status).Access()
	failed := access.Endpoints
	if !access.IsIndirect {
		failed = slices.Concat(failed, access.Advertised)
	}

	m := measured{value: new(int64(len(failed))), minor: len(access.Endpoints) == 0}
	for _, t := range failed {
		if t.AdvertisedBy != "" {
			m.members = append(m.members, t.AdvertisedBy)
		}
	}

	switch {
	case len(failed) > 0:
		m.detail = forecast.DescribeAddresses(failed)
	case len(access.Advertised) > 0:
		m.detail = "only the endpoints were tested, because no advertised address can be reached from this host"
	}
	return m
}
