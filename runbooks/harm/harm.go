// Package harm predicts whether injected faults would cause a cluster to lose quorum or a shard.
//
// It translates a drill's faults into changes for package forecast to evaluate, and sends no requests. A
// check that predicts harm is only a warning and does not block the command.
package harm

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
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

// Victims returns the members that f affects in a cluster of the given size. The majority side of a partition is not affected.
func (f Fault) Victims(size int) []string {
	victims := slices.Clone(f.Members)
	for _, side := range f.Sides {
		if 2*len(side) <= size {
			victims = append(victims, side...)
		}
	}
	return victims
}

// DrainInTheWay explains why the drains in s forbid a fault on members, or returns "". If members is empty, the fault may
// affect any one member.
func DrainInTheWay(s api.Status, members []string) string {
	if len(s.Drains) == 0 {
		return ""
	}
	if i := slices.IndexFunc(s.Drains, func(d api.Drain) bool { return slices.Contains(members, d.Member) }); i >= 0 {
		return s.Drains[i].Text() + ", and a drill leaves such a member alone"
	}

	isHarmful := forecast.PictureOf(s).SpareWithoutDrained() < 1
	if len(members) > 0 {
		after := Of(s, Fault{Members: members}).After
		isHarmful = len(after.Writers) == 0 || len(after.LostShards) > 0 || after.Late
	}
	if !isHarmful {
		return ""
	}
	return s.Drains[0].Text() + ", so the cluster cannot spare another member"
}

// Of forecasts the result of adding faults to any that are already active in s.
func Of(s api.Status, faults ...Fault) forecast.Result {
	var change forecast.Change
	for _, f := range faults {
		change.Links = append(change.Links, forecast.Cut(f.Sides, f.Slow)...)
		if f.Slow {
			change.Slowed = append(change.Slowed, f.Members...)
		} else {
			change.Stopped = append(change.Stopped, f.Members...)
		}
	}

	// Like a planned delay, an active one counts no matter how short it is.
	for _, m := range s.Regions {
		for _, f := range m.Faults {
			if f.Effect == api.FaultDelay {
				change.Links = append(change.Links, forecast.CutLink(m.Name, f.Peer, true))
			}
		}
	}
	return forecast.Of(forecast.PictureOf(s), change)
}

// Checks returns the quorum check and, if the cluster has shards, the shard check. It assumes that faults are
// added to any that are already active in s.
func Checks(s api.Status, faults ...Fault) []api.Check { return ChecksOf(Of(s, faults...)) }

// ChecksOf returns the quorum and shard checks for an existing forecast.
func ChecksOf(r forecast.Result) []api.Check {
	checks := []api.Check{majorityCheck(r)}
	if r.Shards > 0 {
		checks = append(checks, shardsCheck(r.Shards, len(r.After.LostShards)))
	}
	return checks
}

// Side returns the members that still work together under the faults, even if slowly.
func Side(s api.Status, faults ...Fault) []string { return Of(s, faults...).Side }

func majorityCheck(r forecast.Result) api.Check {
	q := r.Largest
	c := api.Check{Code: api.CheckQuorum, OK: true, Measured: new(float64(q.Up)), Threshold: new(float64(q.Needed)), Unit: "voters"}

	outcome := "the majority would be kept"
	switch {
	case len(r.After.Writers) == 0:
		c.Warning = true
		outcome = "the majority would be lost, so writes would stop"
	case r.After.Late:
		c.Warning = true
		outcome = "the majority would need a slow member, so writes may stop"
	}
	c.Detail = fmt.Sprintf("%s (%d of %d voters)", outcome, q.Up, q.Voters)
	return c
}

func shardsCheck(shards, lost int) api.Check {
	c := api.Check{
		Code: api.CheckShards, OK: true, Measured: new(float64(shards - lost)), Threshold: new(float64(shards)), Unit: "shards",
		Detail: "every shard would keep a copy",
	}
	if lost > 0 {
		c.Warning = true
		c.Detail = fmt.Sprintf("%d of %d shards would be lost, because no copy could be reached", lost, shards)
	}
	return c
}
