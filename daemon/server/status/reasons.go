package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
)

// This file holds the checks that healthRules lists, in the same order.

func (e evidence) noLeader() (detail string, found bool) {
	if !e.initialized {
		return "the cluster is not initialized yet", true
	}
	return "no responding member reports a leader", e.leader == ""
}

func (e evidence) noQuorum() (detail string, found bool) {
	q := e.quorum
	return fmt.Sprintf("%d of %d voters are up, and %d are needed", q.Up, q.Voters, q.Needed), q.Up < q.Needed
}

func (e evidence) otherCluster(r *api.Region) (detail string, found bool) {
	if r.Identity == nil || len(r.Identity.Others) == 0 {
		return "", false
	}

	other := r.Identity.Others[0]
	return fmt.Sprintf("it has met %s of cluster %s", other.Member, other.ClusterID), true
}

func (e evidence) unreachableLeader() (reasons []api.Reason) {
	if !e.leaderOutOfReach() {
		return nil
	}
	return []api.Reason{{Code: api.ReasonStuck, Member: e.leading().Member.Name, Detail: "no member can forward a write to it"}}
}

func (e evidence) noCopy() (detail string, found bool) {
	return e.lostShards, e.lostShards != ""
}

func (e evidence) quarantined(r *api.Region) (detail string, found bool) {
	if r.Quarantine == nil {
		return "", false
	}
	return r.Quarantine.Cause, true
}

func (e evidence) down(r *api.Region) (detail string, found bool) {
	if r.Error != nil {
		detail = r.Error.Code
	}
	return detail, r.IsDown()
}

func (e evidence) wrongDisks() (reasons []api.Reason) {
	for _, r := range e.rows {
		if r.Empty {
			reasons = append(reasons, api.Reason{Code: api.ReasonEmpty, Member: r.Member.Name, Detail: "it is running without the data of member " + r.Member.ID})
		}
		if r.Former {
			reasons = append(reasons, api.Reason{Code: api.ReasonFormerDisk, Member: r.Member.Name, Detail: "it is running on a removed member's disk"})
		}
	}
	return reasons
}

func (e evidence) partitions() (reasons []api.Reason) {
	for i := range e.rows {
		r := &e.rows[i]
		if why, cut := e.partitioned(r); cut && r.Local != nil {
			reasons = append(reasons, api.Reason{Code: api.ReasonPartitioned, Member: r.Member.Name, Detail: why})
		}
	}
	return reasons
}

func (e evidence) brokenLinks() (reasons []api.Reason) {
	reasons, _ = e.linkReasons()
	return reasons
}

func (e evidence) diverged(r *api.Region) (detail string, found bool) {
	if r.Check == nil || r.Check.State != integrity.Unresolved {
		return "", false
	}
	return "the voters have different states, and none has a majority: tidalctl verify", true
}

func (e evidence) diskFull(r *api.Region) (detail string, found bool) {
	if !r.HasFullDisk() {
		return "", false
	}
	return fullText(*r.Disk), true
}

func (e evidence) slowMembers() (reasons []api.Reason) {
	for i := range e.rows {
		if reason, found := e.unwell(&e.rows[i]); found {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

func (e evidence) unreliableMembers() (reasons []api.Reason) {
	_, reasons = e.linkReasons()
	return reasons
}

func (e evidence) outboxFailed(r *api.Region) (detail string, found bool) {
	if r.Outbox == nil || r.Outbox.Error == nil {
		return "", false
	}
	return *r.Outbox.Error, true
}

func (e evidence) leadersDisagree() (detail string, found bool) {
	return "the members report different leaders", !e.consistent
}

func (e evidence) faultInjected(r *api.Region) (detail string, found bool) {
	if len(r.Faults) == 0 {
		return "", false
	}
	return faultsText(r.Faults), true
}

func (e evidence) clockSkewed(r *api.Region) (detail string, found bool) {
	return clockOff(r, e.leads())
}

func (e evidence) notReady(r *api.Region) (detail string, found bool) {
	if r.Warming {
		return "it is warming its read caches", true
	}
	return "", r.IsUnready() && r.Quarantine == nil
}

func (e evidence) copiesDiffer() (detail string, found bool) {
	numbers := differing(e.shards())
	return "the copies of these shards differ: " + numbers, numbers != ""
}

func (e evidence) fewCopies() (detail string, found bool) {
	return e.shortShards, e.shortShards != ""
}

func (e evidence) laggingMembers() (reasons []api.Reason) {
	shardLags := e.shardsBehind()
	for i := range e.members {
		r := &e.members[i]
		if detail := cmp.Or(e.logLag(r), shardLags[r.Name]); detail != "" {
			reasons = append(reasons, api.Reason{Code: api.ReasonBehind, Member: r.Name, Detail: detail})
		}
	}
	return reasons
}

// logLag describes how far r is behind the leader's log, or returns "" if it has caught up.
func (e evidence) logLag(r *api.Region) string {
	switch {
	case r.NeedsSnapshot() && r.Disk != nil && r.Disk.Exhausted:
		// An exhausted member asks for a snapshot even if the leader's log has the entries, but it may only need space.
		return "it has no disk space for the entries that it lacks"
	case r.NeedsSnapshot():
		return "it is waiting for a snapshot"
	case r.HasPosition() && r.LagEvents != nil && *r.LagEvents > behindEvents:
		return strconv.FormatUint(*r.LagEvents, 10) + " entries behind"
	case e.lacksOldEntries(r):
		return "it lacks entries that are more than 5 s old"
	case r.IsCatchingUp():
		return "it is catching up"
	}
	return ""
}

// fullText describes a full disk's shortfall. It rounds so that freeing the stated amount is enough.
func fullText(d api.Disk) string {
	return fmt.Sprintf("%d MiB are free, and client writes need %d MiB", d.FreeBytes>>20, (d.NeedBytes+1<<20-1)>>20)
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
