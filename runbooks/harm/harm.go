// Package harm predicts whether faults cost a cluster its majority or a shard.
//
// It calculates from a status and sends no request. A check that predicts harm is a warning: it lets its command continue.
//
// Callers: the dry runs and confirmations of `drill run`, `partition` and `faults`.
package harm

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Fault is the effect of a fault on members, or on the links between them.
type Fault struct {
	// Members stop working.
	Members []string
	// Sides are cut off from each other. A member that is on no side reaches all of them.
	Sides [][]string
	// Slow means that the members or the links are only slowed down.
	Slow bool
}

// separates reports whether the fault is between two members, which may be the same one.
func (f Fault) separates(a, b string) bool {
	if slices.Contains(f.Members, a) || slices.Contains(f.Members, b) {
		return true
	}

	sideOf := func(name string) int {
		return slices.IndexFunc(f.Sides, func(side []string) bool { return slices.Contains(side, name) })
	}
	return sideOf(a) >= 0 && sideOf(b) >= 0 && sideOf(a) != sideOf(b)
}

// Checks returns the check of the majority and, if the cluster has shards, that of the shards. The faults are added to those that
// the status shows.
func Checks(s api.Status, faults ...Fault) []api.Check {
	working := Side(s, faults...)
	fast := largestSide(s, slices.Concat(shownBy(s), faults))

	checks := []api.Check{majorityCheck(s, working, fast)}
	if len(s.Shards) > 0 {
		checks = append(checks, shardsCheck(s, working))
	}
	return checks
}

// Side returns the members that still work together under the faults, even if slowly. Of several such groups, it returns the one with
// the most voters.
func Side(s api.Status, faults ...Fault) []string {
	all := slices.Concat(shownBy(s), faults)
	return largestSide(s, slices.DeleteFunc(all, func(f Fault) bool { return f.Slow }))
}

// shownBy returns the faults that a cluster has already.
func shownBy(s api.Status) (faults []Fault) {
	for _, m := range s.Regions {
		lacksData := m.Quarantine != nil || m.ReseedRequired
		takesNoPart := m.Partitioned || m.Role == api.RoleVoter && m.Up != nil && !*m.Up
		inDrill := len(m.Faults) > 0 // The faults say whom it still reaches.
		if !m.Reachable || lacksData || takesNoPart && !inDrill {
			faults = append(faults, Fault{Members: []string{m.Name}})
		}
		if m.Progress != nil && !m.Progress.InTime {
			faults = append(faults, Fault{Members: []string{m.Name}, Slow: true})
		}
		for _, f := range m.Faults {
			faults = append(faults, Fault{Sides: [][]string{{m.Name}, {f.Peer}}, Slow: f.Effect == api.FaultDelay})
		}
	}
	return faults
}

// largestSide returns the members that the best connected voter reaches, including that voter.
func largestSide(s api.Status, faults []Fault) (largest []string) {
	for _, candidate := range s.Regions {
		var side []string
		for _, m := range s.Regions {
			if !slices.ContainsFunc(faults, func(f Fault) bool { return f.separates(candidate.Name, m.Name) }) {
				side = append(side, m.Name)
			}
		}
		if candidate.Role == api.RoleVoter && votersIn(s, side) > votersIn(s, largest) {
			largest = side
		}
	}
	return largest
}

func votersIn(s api.Status, side []string) (count int) {
	for _, m := range s.Regions {
		if m.Role == api.RoleVoter && slices.Contains(side, m.Name) {
			count++
		}
	}
	return count
}

func majorityCheck(s api.Status, working, fast []string) api.Check {
	up := votersIn(s, working)
	needed := s.Quorum.Needed
	c := api.Check{Code: api.CheckQuorum, OK: true, Measured: new(float64(up)), Threshold: new(float64(needed)), Unit: "voters"}

	outcome := "the majority would be kept"
	switch {
	case up < needed:
		c.Warning = true
		outcome = "the majority would be lost, so writes would stop"
	case votersIn(s, fast) < needed:
		c.Warning = true
		outcome = "the majority would need a slow member, so writes may stop"
	}
	c.Detail = fmt.Sprintf("%s (%d of %d voters)", outcome, up, s.Quorum.Voters)
	return c
}

func shardsCheck(s api.Status, working []string) api.Check {
	usable := func(c api.ShardCopy) bool { return c.State == api.CopyReady && slices.Contains(working, c.Member) }
	kept := 0
	for _, shard := range s.Shards {
		if slices.ContainsFunc(shard.Copies, usable) {
			kept++
		}
	}

	c := api.Check{
		Code: api.CheckShards, OK: true, Measured: new(float64(kept)), Threshold: new(float64(len(s.Shards))), Unit: "shards",
		Detail: "every shard would keep a copy",
	}
	if lost := len(s.Shards) - kept; lost > 0 {
		c.Warning = true
		c.Detail = fmt.Sprintf("%d of %d shards would be lost, because no copy could be reached", lost, len(s.Shards))
	}
	return c
}
