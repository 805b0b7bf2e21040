package doctor

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// behindEntries is how many entries a member may lack and still count as caught up.
const behindEntries = 1024

// exceptNonVoters makes a measurement without the non-voters. What it would find about them concerns only their readers, and
// nonVoterReads reports it.
func exceptNonVoters(measure func(Input) measured) func(Input) measured {
	return func(s Input) measured {
		var names []string
		s.Regions = slices.DeleteFunc(slices.Clone(s.Regions), func(r api.Region) bool {
			if r.Role == api.RoleNonVoter {
				names = append(names, r.Name)
			}
			return r.Role == api.RoleNonVoter
		})
		s.Health.Reasons = slices.DeleteFunc(slices.Clone(s.Health.Reasons), func(r api.Reason) bool { return slices.Contains(names, r.Member) })
		return measure(s)
	}
}

// nonVoterReads counts the non-voters that serve no reads, or old ones.
func nonVoterReads(s Input) measured {
	var impaired tally
	found := false
	for _, r := range s.Regions {
		if r.Role != api.RoleNonVoter {
			continue
		}
		found = true
		if why := impairment(r); why != "" {
			impaired.add(r.Name, why)
		}
	}
	if !found {
		return measured{unused: true, detail: "the cluster has no non-voters"}
	}
	m := impaired.measured()
	if m.detail != "" {
		m.detail += "; this affects reads there, not the majority"
	}
	return m
}

// impairment says why reads from a member fail or are old. It is empty if they are not.
func impairment(r api.Region) string {
	switch {
	case !r.Reachable:
		return "no response"
	case r.Partitioned:
		return "no contact with the leader"
	case r.Disk != nil && r.Disk.Full:
		return "full disk"
	case r.Ready != nil && !*r.Ready:
		return "not ready"
	case r.AppliedIndex != nil && r.LagEvents != nil && *r.LagEvents > behindEntries:
		return words.Count(*r.LagEvents) + " entries behind"
	case r.Upkeep != nil && *failingMinutes(Input{Status: api.Status{Regions: []api.Region{r}}}).value > failingMinutesLimit:
		return "requests fail"
	}
	return ""
}
