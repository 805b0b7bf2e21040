package runbooks

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Baseline records the healthy cluster at the start of a drill.
type Baseline struct {
	ClusterID string           `json:"cluster_id"`
	Members   []BaselineMember `json:"members"`
	// Leader is empty in a journal that an earlier release wrote.
	Leader string `json:"leader,omitempty"`
}

// BaselineMember is a member in a Baseline.
type BaselineMember struct {
	Name      string `json:"name"`
	Role      string `json:"role"`
	Version   string `json:"version"`
	Reachable bool   `json:"reachable"`
}

func baselineOf(s api.Status) Baseline {
	b := Baseline{ClusterID: s.ClusterID}
	if s.Leader != nil {
		b.Leader = *s.Leader
	}
	for _, m := range s.Regions {
		b.Members = append(b.Members, BaselineMember{Name: m.Name, Role: m.Role, Version: orUnknown(m.Version), Reachable: m.Reachable})
	}
	return b
}

// Changes returns a sentence for each difference between the baseline and a later status.
func (b Baseline) Changes(now api.Status) []string {
	changes := b.faults(now)
	if ok, seen := healthy(now); !ok && len(changes) == 0 {
		changes = append(changes, "the cluster is "+seen)
	}

	for _, m := range now.Regions {
		switch was, known := b.member(m.Name); {
		case !known:
			changes = append(changes, m.Name+" has joined")
		case m.Role != was.Role:
			changes = append(changes, fmt.Sprintf("%s was a %s and is now a %s", m.Name, was.Role, m.Role))
		case was.Reachable && m.Version != nil && *m.Version != was.Version:
			changes = append(changes, fmt.Sprintf("%s ran version %s and now runs %s", m.Name, was.Version, *m.Version))
		}
	}
	for _, was := range b.Members {
		if !slices.ContainsFunc(now.Regions, func(m api.Region) bool { return m.Name == was.Name }) {
			changes = append(changes, was.Name+" is no longer a member")
		}
	}

	if b.Leader != "" && now.Leader != nil && *now.Leader != b.Leader {
		changes = append(changes, fmt.Sprintf("the leader was %s and is now %s", b.Leader, *now.Leader))
	}
	return changes
}

// faults returns the subset of Changes in which a member has become unreachable or is still partitioned.
func (b Baseline) faults(now api.Status) (faults []string) {
	for _, m := range now.Regions {
		switch was, _ := b.member(m.Name); {
		case was.Reachable && !m.Reachable:
			faults = append(faults, m.Name+" does not respond")
		case len(m.Faults) > 0:
			faults = append(faults, m.Name+" still applies the partition "+m.Faults[0].ID)
		}
	}
	return faults
}

func (b Baseline) member(name string) (BaselineMember, bool) {
	i := slices.IndexFunc(b.Members, func(m BaselineMember) bool { return m.Name == name })
	if i < 0 {
		return BaselineMember{}, false
	}
	return b.Members[i], true
}
