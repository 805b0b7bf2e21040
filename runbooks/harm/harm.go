// Package harm predicts whether faults cost a cluster its majority or a shard.
//
// It turns the faults of a drill into the changes that package forecast judges, and sends no request. A check that predicts harm is a warning: it lets its command continue.
//
// Callers: the dry runs and confirmations of `drill run`, `partition` and `faults`.
package harm

import (
	"fmt"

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

// Of returns the forecast for faults that are added to those that the status shows.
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

	// The delay of a running drill counts however short it is, as that of a planned one does.
	for _, m := range s.Regions {
		for _, f := range m.Faults {
			if f.Effect == api.FaultDelay {
				change.Links = append(change.Links, forecast.CutLink(m.Name, f.Peer, true))
			}
		}
	}
	return forecast.Of(forecast.PictureOf(s), change)
}

// Checks returns the check of the majority and, if the cluster has shards, that of the shards. The faults are added to those that
// the status shows.
func Checks(s api.Status, faults ...Fault) []api.Check { return ChecksOf(Of(s, faults...)) }

// ChecksOf is Checks for a forecast.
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
