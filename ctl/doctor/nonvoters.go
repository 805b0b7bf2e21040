package doctor

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// WithoutNonVoters leaves out the rows of the non-voters, and the reasons that concern them.
func (s Input) WithoutNonVoters() Input {
	var names []string
	s.Regions = slices.DeleteFunc(slices.Clone(s.Regions), func(r api.Region) bool {
		if r.Role == api.RoleNonVoter {
			names = append(names, r.Name)
		}
		return r.Role == api.RoleNonVoter
	})
	s.Health.Reasons = slices.DeleteFunc(slices.Clone(s.Health.Reasons), func(r api.Reason) bool { return slices.Contains(names, r.Member) })
	return s
}

// nonVoterReads counts the non-voters whose reads fail or are stale.
func nonVoterReads(s Input) measured {
	var impaired tally
	found := false
	for _, r := range s.Regions {
		if r.Role != api.RoleNonVoter {
			continue
		}
		found = true
		if why := impairment(&s.Status, r); why != "" {
			impaired.add(r.Name, why)
		}
	}
	if !found {
		return measured{passes: true, detail: "the cluster has no non-voters"}
	}
	m := impaired.measured()
	if m.detail != "" {
		m.detail += "; this affects reads there, but not quorum"
	}
	return m
}

// ServesCurrentReads reports whether the non-voter r passes the non_voter_reads check.
func ServesCurrentReads(s *api.Status, r api.Region) bool { return impairment(s, r) == "" }

// impairment explains why reads from r fail or are stale. It returns "" if they are fine.
func impairment(s *api.Status, r api.Region) string {
	switch {
	case !r.Reachable:
		return "no response"
	case r.Partitioned:
		return "no contact with the leader"
	case r.HasFullDisk():
		return "full disk"
	case r.Warming:
		return "warming its caches"
	case r.IsUnready():
		return "not ready"
	case fallsBehind(s, r):
		return Impediment(*r.Progress)
	case r.AppliedIndex != nil && r.LagEvents != nil && *r.LagEvents > api.BehindEntries:
		return words.Count(*r.LagEvents) + " entries behind"
	case lacksOldEntries(s, r):
		return secondsBehind
	case r.Upkeep != nil && *failingMinutes(Input{Status: api.Status{Regions: []api.Region{r}}}).value > failingMinutesLimit:
		return "requests are failing"
	}
	return ""
}
