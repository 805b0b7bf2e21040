package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/integrity"
)

// health computes the overall health. It is critical if writes have stopped or some items are unreadable,
// degraded if redundancy is covering a failure, and unknown if no member responded.
func (v *view) health(q api.Quorum, consistent bool, regions []api.Region, lost, short string) api.Health {
	h := api.Health{Level: api.HealthOK, Reasons: []api.Reason{}}
	if !slices.ContainsFunc(v.rows, func(r Report) bool { return r.Local != nil }) {
		h.Level = api.HealthUnknown
		return h
	}
	find := func(level string, reason api.Reason) {
		h.Reasons = append(h.Reasons, reason)
		if h.Level != api.HealthCritical {
			h.Level = level
		}
	}
	if v.leader == "" {
		detail := "no responding member reports a leader"
		if !v.initialized {
			detail = "the cluster is not initialized yet"
		}
		find(api.HealthCritical, api.Reason{Code: api.ReasonNoLeader, Detail: detail})
	}
	if q.Up < q.Needed {
		find(api.HealthCritical, api.Reason{Code: api.ReasonNoQuorum, Detail: fmt.Sprintf("%d of %d voters are up, and %d are needed", q.Up, q.Voters, q.Needed)})
	}
	for _, r := range regions {
		if r.Identity != nil && len(r.Identity.Others) > 0 {
			other := r.Identity.Others[0]
			find(api.HealthCritical, api.Reason{Code: api.ReasonOtherCluster, Member: r.Name, Detail: fmt.Sprintf("it has met %s of cluster %s", other.Member, other.ClusterID)})
		}
	}
	if v.leaderOutOfReach() {
		find(api.HealthCritical, api.Reason{Code: api.ReasonStuck, Member: v.leading().Member.Name, Detail: "no member can forward a write to it"})
	}
	if lost != "" {
		find(api.HealthCritical, api.Reason{Code: api.ReasonNoCopy, Detail: lost})
	}
	members := func(code string, finding func(*api.Region) (detail string, found bool)) {
		for i := range regions {
			if detail, found := finding(&regions[i]); found {
				find(api.HealthDegraded, api.Reason{Code: code, Member: regions[i].Name, Detail: detail})
			}
		}
	}
	members(api.ReasonQuarantined, func(r *api.Region) (string, bool) {
		if r.Quarantine == nil {
			return "", false
		}
		return r.Quarantine.Cause, true
	})
	if slices.ContainsFunc(regions, func(r api.Region) bool { return r.IsLeader && r.Quarantine != nil }) {
		h.Level = api.HealthCritical // It cannot accept writes.
	}
	members(api.ReasonUnreachable, func(r *api.Region) (string, bool) {
		if !r.IsDown() {
			return "", false
		}
		if r.Error == nil {
			return "", true
		}
		return r.Error.Code, true
	})
	for _, r := range v.rows {
		if r.Empty {
			find(api.HealthDegraded, api.Reason{Code: api.ReasonEmpty, Member: r.Member.Name, Detail: "it is running without the data of member " + r.Member.ID})
		}
		if r.Former {
			find(api.HealthDegraded, api.Reason{Code: api.ReasonFormerDisk, Member: r.Member.Name, Detail: "it is running on a removed member's disk"})
		}
	}
	for i := range v.rows {
		if why, cut := v.partitioned(&v.rows[i]); cut && v.rows[i].Local != nil {
			find(api.HealthDegraded, api.Reason{Code: api.ReasonPartitioned, Member: regions[i].Name, Detail: why})
		}
	}
	brokenLinks, unsteady := v.linkReasons()
	for _, reason := range brokenLinks {
		find(api.HealthDegraded, reason)
	}
	members(api.ReasonUnresolved, func(r *api.Region) (string, bool) {
		return "the voters have different states, and none has a majority: tidalctl verify", r.Check != nil && r.Check.State == integrity.Unresolved
	})
	for i := range regions {
		r := &regions[i]
		if r.Disk == nil || !r.Disk.Full {
			continue
		}
		level := api.HealthDegraded
		if r.IsLeader { // no member with free space can lead: nothing can be written
			level = api.HealthCritical
		}
		find(level, api.Reason{Code: api.ReasonDiskFull, Member: r.Name, Detail: fullText(*r.Disk)})
	}
	for i := range v.rows {
		if reason, found := v.unwell(&v.rows[i]); found {
			find(api.HealthDegraded, reason)
		}
	}
	for _, reason := range unsteady {
		find(api.HealthDegraded, reason)
	}
	members(api.ReasonOutbox, func(r *api.Region) (string, bool) {
		if r.Outbox == nil || r.Outbox.Error == nil {
			return "", false
		}
		return *r.Outbox.Error, true
	})
	if !consistent {
		find(api.HealthDegraded, api.Reason{Code: api.ReasonDisagree, Detail: "the members report different leaders"})
	}
	members(api.ReasonFault, func(r *api.Region) (string, bool) {
		if len(r.Faults) == 0 {
			return "", false
		}
		return faultsText(r.Faults), true
	})
	members(api.ReasonClockSkew, func(r *api.Region) (string, bool) { return clockOff(r, v.leads()) })
	members(api.ReasonNotReady, func(r *api.Region) (string, bool) {
		if r.Warming {
			return "it is warming its read caches", true
		}
		return "", r.IsUnready() && r.Quarantine == nil
	})
	if numbers := differing(v.shards()); numbers != "" {
		find(api.HealthDegraded, api.Reason{Code: api.ReasonCopyDiffers, Detail: "the copies of these shards differ: " + numbers})
	}
	if short != "" {
		find(api.HealthDegraded, api.Reason{Code: api.ReasonFewCopies, Detail: short})
	}
	behind := v.shardsBehind()
	members(api.ReasonBehind, func(r *api.Region) (string, bool) {
		if r.NeedsSnapshot() {
			return "it is waiting for a snapshot", true
		}
		if r.AppliedIndex != nil && r.LagEvents != nil && *r.LagEvents > behindEvents {
			return strconv.FormatUint(*r.LagEvents, 10) + " entries behind", true
		}
		if v.lacksOldEntries(r) {
			return "it lacks entries that are more than 5 s old", true
		}
		return behind[r.Name], behind[r.Name] != ""
	})
	return h
}

// fullText describes a full disk's shortfall. It rounds so that freeing the stated amount is enough.
func fullText(d api.Disk) string {
	need := cmp.Or(d.NeedBytes, d.ReserveBytes+d.ReserveBytes/4) // an earlier version has the same rule
	return fmt.Sprintf("%d MiB are free, and client writes need %d MiB", d.FreeBytes>>20, (need+1<<20-1)>>20)
}

// faultsText describes a member's active faults, as in "f-1 against us-west, ap-south until 12:00:20Z".
func faultsText(faults []api.Fault) string {
	var ids, peers []string
	var end time.Time
	for _, f := range faults {
		if !slices.Contains(ids, f.ID) {
			ids = append(ids, f.ID)
		}
		if !slices.Contains(peers, f.Peer) {
			peers = append(peers, f.Peer)
		}
		if f.ExpiresAt.After(end) {
			end = f.ExpiresAt
		}
	}
	return fmt.Sprintf("%s against %s until %s", strings.Join(ids, ", "), strings.Join(peers, ", "), end.Format(clockTime))
}
