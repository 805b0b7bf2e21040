package verdict

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// upgraded reports whether r runs this version.
func upgraded(_ *situation, r api.Region) bool {
	return r.Reachable && ident.ParseCapabilities(r.Capabilities).Has(ident.Supported)
}

// tooOld reports whether an upgraded member refuses r because of its version. An old observer sees only a broken link,
// so the capabilities count as well.
func tooOld(s *situation, r api.Region) bool {
	if failsWith(api.RowTooOld)(s, r) {
		return true
	}

	// A list with only the base capability means that the member has not reported its own yet.
	isOld := r.Reachable && len(r.Capabilities) > 1 && !ident.ParseCapabilities(r.Capabilities).Has(ident.Required)
	return isOld && slices.ContainsFunc(s.Regions, func(other api.Region) bool { return upgraded(s, other) })
}

// withLastRelease returns a finder for the members that have property p. The value is the last release.
func withLastRelease(p property) func(*situation) *found {
	return func(s *situation) *found {
		members := s.members(p)
		return when(len(members) > 0, &found{members: members, value: ident.LastRelease})
	}
}

// skippedRelease finds the upgraded members while a majority of the voters is too old for them. Only then can they
// safely be rolled back, because an upgraded leader activates capabilities that the old version lacks.
func skippedRelease(s *situation) *found {
	old := s.voters(tooOld)
	return when(len(old) > 0 && len(old) >= s.Quorum.Needed, withLastRelease(upgraded)(s))
}
