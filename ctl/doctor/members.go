package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// leaders counts the leader, if there is one.
func leaders(s Input) measured {
	if s.Leader == nil {
		return measured{value: new(int64(0))}
	}
	return measured{value: new(int64(1)), members: []string{*s.Leader}}
}

// spare counts the voters that can fail before writes stop or a shard loses its last replica. If a healthy
// cluster has none to spare, it was configured that way, so the result is only a warning.
func spare(s Input) measured {
	q := s.Quorum
	detail := fmt.Sprintf("%d of %d voters up, need %d", q.Up, q.Voters, q.Needed)
	if copies, limits := s.LimitingCopies(); limits {
		detail += "; " + words.ShardCopies(copies)
	}
	if len(s.Drains) > 0 {
		detail += "; " + s.Drains[0].Text()
	}
	return measured{value: new(int64(q.Spare)), detail: detail, minor: s.Level() == api.HealthOK}
}

// reasons returns a check that counts the reported health reasons with the given codes.
func reasons(codes ...string) func(Input) measured {
	return func(s Input) measured {
		if s.Health.Level == api.HealthUnknown {
			return measured{}
		}
		var found tally
		for _, r := range s.Health.Reasons {
			if slices.Contains(codes, r.Code) {
				found.add(r.Member, r.Detail)
			}
		}
		return found.measured()
	}
}

// unreachable counts the members that are down or cut off. Without a majority, the members that remain have no contact with a
// leader either, which says nothing about them.
func unreachable(s Input) measured {
	cannotVote := func(r api.Region) bool {
		return r.Role == api.RoleVoter && r.Quarantine != nil && !r.Quarantine.Votes
	}
	lacksMembers := s.Health.Has(api.ReasonUnreachable) || slices.ContainsFunc(s.Regions, cannotVote)

	codes := []string{api.ReasonUnreachable, api.ReasonLinkDown, api.ReasonDiskHangs}
	if s.Leader != nil || !lacksMembers {
		codes = append(codes, api.ReasonPartitioned)
	}
	return reasons(codes...)(s)
}

// stuckMembers counts the members that are stuck at any stage.
func stuckMembers(s Input) measured {
	m := reasons(api.ReasonStuck, api.ReasonDiskHangs)(s)
	if m.value != nil {
		m.value = new(int64(len(m.members)))
	}
	return m
}

// slowMembers counts the members that are slow. While a member is stuck, the check cannot say that none is slow.
func slowMembers(s Input) measured {
	m := reasons(api.ReasonSlow)(s)
	if stuck := stuckMembers(s).members; len(m.members) == 0 && len(stuck) > 0 {
		return measured{detail: "stuck: " + strings.Join(stuck, ", ")}
	}
	return m
}

// quarantines counts the quarantined members. It suggests the reseed command if one of them needs a manual
// reseed.
func quarantines(s Input) measured {
	m := reasons("member_quarantined")(s)
	for _, r := range s.Regions {
		if r.Quarantine != nil && r.Quarantine.EndsWith == api.EndsWithManualReseed {
			m.command = "tidalctl reseed " + words.Quote(r.Name)
			break
		}
	}
	return m
}

// clocks measures the largest clock skew. It defers to the members' assessment, which accounts for
// measurement error. If they flag particular clocks, only those are measured, because another skew may be
// larger yet within its error.
func clocks(s Input) measured {
	wrong := reasons(api.ReasonClockSkew)(s).members
	m := worst(s, func(r api.Region) *int64 {
		if r.ClockSkewMS == nil || len(wrong) > 0 && !slices.Contains(wrong, r.Name) {
			return nil
		}
		return new(max(*r.ClockSkewMS, -*r.ClockSkewMS))
	})
	m.limit = s.ClockLimitMS
	if m.value != nil {
		m.fails = s.Health.Has(api.ReasonClockSkew)
		m.passes = !m.fails && s.ClockLimitMS > 0
	}
	return m
}

func differingCopies(s Input) measured {
	m := reasons(api.ReasonCopyDiffers)(s)
	m.certain = len(s.Shards) == 0
	return m
}

// lag measures replication lag in log entries. On a quiet cluster, a few entries can span a long time, so the
// check also fails for a slow or stuck member, and does not pass while a member is not up.
func lag(s Input) measured {
	m := worst(s, func(r api.Region) *int64 {
		if r.LagEvents == nil || r.AppliedIndex == nil { // the lag of a member that does not respond is a guess
			return nil
		}
		return new(int64(*r.LagEvents))
	})

	if m.value != nil && *m.value > api.BehindEntries {
		return m
	}

	var late tally
	var detached []string
	for _, r := range s.Regions {
		switch {
		case fallsBehind(&s.Status, r):
			late.add(r.Name, Impediment(*r.Progress))
		case lacksOldEntries(&s.Status, r):
			late.add(r.Name, secondsBehind)
		case r.Reachable && (r.Partitioned || r.IsOutOfQuorum()):
			detached = append(detached, r.Name)
		}
	}

	switch {
	case late.count > 0:
		return measured{fails: true, members: late.members, detail: late.measured().detail}
	case len(detached) > 0:
		return measured{detail: "new entries may not reach " + strings.Join(detached, ", ")}
	}
	return m
}

// disks measures the percentage of free space on the fullest disk.
func disks(s Input) measured { return least(s, FreePercent) }

// FreePercent returns the percentage of free space on r's disk, or nil if it is unknown.
func FreePercent(r api.Region) *int64 {
	if r.Disk == nil || r.Disk.TotalBytes == 0 {
		return nil
	}
	return new(int64(float64(r.Disk.FreeBytes) / float64(r.Disk.TotalBytes) * 100))
}

// reseeds counts the members whose reseed was refused or has failed.
func reseeds(s Input) measured {
	var found tally
	for _, r := range s.Regions {
		if r.Reseed == nil {
			continue
		}
		if why := cmp.Or(r.Reseed.Refused, r.Reseed.Failure); why != nil {
			found.add(r.Name, *why)
		}
	}
	return found.measured()
}

// settling counts the unreachable voters that are blocking a reconfiguration, which otherwise takes less than
// a second.
func settling(s Input) measured {
	if s.Leader == nil {
		return measured{detail: "only a leader reports it"}
	}
	var found tally
	for _, r := range s.Regions {
		if s.Settling != nil && !r.Reachable && slices.Contains(s.Settling.Missing, r.Name) {
			found.add(r.Name, "")
		}
	}
	return found.measured()
}

func versions(s Input) measured {
	var all []string
	for _, r := range s.Regions {
		if r.Version != nil && !slices.Contains(all, *r.Version) {
			all = append(all, *r.Version)
		}
	}
	if len(all) == 0 {
		return measured{}
	}
	slices.Sort(all)
	return measured{value: new(int64(len(all))), detail: strings.Join(all, ", ")}
}

// unnamedKeys counts the API keys without a name on the member that has the most.
func unnamedKeys(s Input) measured {
	m := worst(s, func(r api.Region) *int64 { return new(int64(len(r.UnnamedKeyLines))) })
	if m.value == nil || *m.value == 0 {
		return measured{value: m.value}
	}
	m.detail = fmt.Sprintf("lines %v of the key file grant every role", m.row.UnnamedKeyLines)
	return m
}

// markerDelay is how long after a new cluster's start its pods may still lack the marker. The chart creates that once the
// cluster is healthy, and the kubelet takes up to 90 seconds to mount it.
const markerDelay = 3 * time.Minute

// withoutClusterID counts the members that could create a second cluster after they have lost their disks.
func withoutClusterID(s Input) measured {
	if s.Health.Has(api.ReasonOtherCluster) {
		return measured{passes: true, detail: "there are two clusters, and this may be the wrong one"}
	}
	var found tally
	for _, r := range s.Regions {
		id := r.Identity
		couldCreate := id != nil && id.Declared && id.Configured == "" && !id.ManualBootstrap && s.ClusterID != ""
		switch {
		case !couldCreate:
		case !id.AwaitsMarker:
			found.add(r.Name, "set cluster_id: "+s.ClusterID)
		case Uptime(r) >= markerDelay:
			found.add(r.Name, "create the cluster marker ConfigMap, which pods see within 90 seconds")
		}
	}
	return found.measured()
}
