package doctor

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Successor returns the best voter to transfer leadership to, or "" if none is suitable.
func Successor(s *api.Status) string {
	if fit := forecast.PictureOf(*s).FitLeaders(); len(fit) > 0 {
		return fit[0]
	}
	return ""
}

// Culprits returns the members to investigate when members show a symptom. If bad links explain it, they are
// the members blamed for those links.
func Culprits(s *api.Status, members []string) []string {
	links := forecast.Links(s.BadLinks)
	unexplained := func(name string) bool {
		return !slices.ContainsFunc(links.Of(name).Ends(), func(end string) bool { return slices.Contains(s.Blamed, end) })
	}

	if len(members) == 0 || slices.ContainsFunc(members, unexplained) {
		return members
	}
	return s.Blamed
}

// closedLinks counts the links on which the members have found that new connections fail.
func closedLinks(s Input) measured {
	links := forecast.Links(s.BadLinks).Where(func(l api.BadLink) bool { return l.NewFailure != "" })
	return measured{value: new(int64(len(links))), members: Culprits(&s.Status, links.Blame()), detail: links.Describe()}
}
