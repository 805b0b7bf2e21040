package doctor

import "github.com/tidaldb/tidal/daemon/api"

// pagingSymptoms are the symptoms that cannot wait until the morning.
var pagingSymptoms = []Symptom{
	{
		Name: "no_leader", Severity: Page, Limit: 1, Least: true,
		Reason: api.ReasonNoLeader, measure: leaders, from: wholeCluster,
		Title:   "The cluster has no leader",
		Means:   "Only the leader accepts writes. An election needs a quorum (a majority of the voters) and normally takes about a second.",
		holds:   "the cluster has a leader",
		passes:  "{members} is the leader",
		Command: "tidalctl status",
		Steps:   []string{"tidalctl status", "tidalctl wait --for=leader --timeout 2m"},
		Alerts: []Alert{{
			Expr:    `max by (namespace, job) (tidal_member_has_leader) == 0`,
			For:     "15s",
			Summary: "{{ $labels.job }} has no leader and is not accepting writes.",
		}},
	},
	{
		Name: "writes_stopped", Severity: Page, Unit: MS, Limit: outageLimit,
		measure: outageDuration, from: wholeCluster,
		Title:   "Writes have stopped",
		Means:   "Measures how long the cluster has been unable to commit writes, whatever the cause. Idle members test their disks, so this also works while no client is writing.",
		holds:   "the cluster commits writes",
		fails:   "Writes have stopped for {value}",
		Command: "tidalctl status",
		Alerts: []Alert{{
			Note: "has no \"for\" clause, because the metric is already a duration. A follower's value may be outdated, so it counts only while there is no leader.",
			Expr: `(
				  min by (namespace, job) (tidal_member_outage_seconds and on (namespace, job, instance) tidal_replica_is_leader == 1)
				  or min by (namespace, job) (tidal_member_outage_seconds) and max by (namespace, job) (tidal_member_has_leader) == 0
				) > {limit}`,
			Summary: "{{ $labels.job }} has not been able to commit writes for {{ $value | humanizeDuration }}.",
		}},
	},
	{
		Name: "requests_fail", Severity: Page, Limit: failingMinutesLimit,
		measure: failingMinutes, exceptNonVoters: true, from: upkeepOfMembers,
		Title:   "Requests are failing",
		Means:   "Counts how many of the last five minutes had an error rate above 5%. An error is a read or write on a voter that returned HTTP 429 or a 5xx status.",
		holds:   "requests succeed",
		Action:  "Requests have just failed on {members}",
		Lead:    "To see which ones and why:",
		Command: "tidalctl requests",
		Alerts: []Alert{{
			Expr:    allVoters.failingExpr(),
			For:     "1m",
			Summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} are failing.",
		}},
	},
	{
		Name: "none_to_spare", Severity: Page, Limit: 1, Least: true,
		measure: spare, from: wholeCluster,
		Title:   "The cluster has no fault tolerance",
		Means:   "Counts how many members can fail before writes stop or a shard loses its last replica. If it is 0, postpone restarts and upgrades.",
		holds:   "a member can fail",
		passes:  "{value} {member|members} can fail",
		Command: "tidalctl status",
		Alerts: []Alert{{
			Note: "always fires for a cluster with one or two voters, or with shards.copies 1, so silence it there",
			Expr: `max by (namespace, job) (tidal_membership_spare_voters) == 0
				  unless ` + leaderNotScraped,
			For:     "5m",
			Summary: "One more failure would stop writes to {{ $labels.job }} or leave a shard without a replica.",
		}},
	},
	{
		Name: "other_cluster", Severity: Page,
		Reason:  api.ReasonOtherCluster,
		Title:   "A second cluster is running at a member's address",
		Means:   "This is a split brain. Usually, members with empty disks bootstrapped a second cluster while the original one, which has the data, could not reach them. Clients may be writing to both, and the two cannot be merged.",
		holds:   "no second cluster responds",
		asks:    "a second cluster responds",
		fails:   "{members} {has|have} found a second cluster",
		Command: "tidalctl explain other_cluster",
		Steps: []string{
			"choose the cluster to keep: in the newer cluster's /cluster/status/local, identity.other_clusters marks the original; after a deliberate restore, keep the restored cluster instead",
			"back up the other cluster: tidalctl backup save STORE",
			"stop all of the other cluster's members, move their data directories aside, and start them with the cluster_id that you are keeping",
			"if the cluster that you are keeping has lost quorum: tidalctl recover plan --out plan.json",
			"if the two are unrelated: tidalctl members remove NAME, and give each its own peer key",
		},
		Alerts: []Alert{{
			Expr:    `max by (namespace, job) (tidal_peer_other_cluster_members) > 0`,
			For:     "1m",
			Summary: "{{ $labels.job }} has found another cluster at a member's address. Clients may be writing to both.",
		}},
	},
	{
		Name: "unresolved", Severity: Page,
		Reason:  api.ReasonUnresolved,
		Title:   "Replicas have diverged, and no majority agrees",
		Means:   "The voters' states differ. Without a majority there is no way to tell which is correct, so no member is repaired automatically.",
		holds:   "no divergence is unresolved",
		asks:    "replicas have diverged",
		Action:  "The voters' states have diverged, and no majority agrees",
		Lead:    "To compare them:",
		Command: "tidalctl verify", Cures: true,
		Steps: []string{"tidalctl verify", "tidalctl verify --trust NAME"},
		Alerts: []Alert{{
			Expr:    `max by (namespace, job) (tidal_replica_divergence_unresolved) == 1`,
			For:     "5m",
			Summary: "The members of {{ $labels.job }} have different data, and no majority agrees.",
		}},
	},
	{
		Name: "disk_full", Severity: Page,
		Reason: api.ReasonDiskFull, exceptNonVoters: true,
		Title:   "A member's disk is almost full",
		Means:   "The remaining disk space is reserved for the log and for deletions. If the leader or a majority of the voters has a full disk, the cluster rejects all other writes.",
		holds:   "all voters have disk space",
		fails:   "{members} {has a full disk|have full disks}",
		Command: "tidalctl status",
		Steps:   []string{"tidalctl members show NAME", "free up space on that disk, or delete items or users; the member resumes automatically"},
		Alerts: []Alert{{
			Expr:    `tidal_member_disk_full == 1 unless on (namespace, job, instance) tidal_member_role{role="non_voter"}`,
			For:     "1m",
			Summary: "The disk on {member} is full, so the member is not accepting writes.",
		}},
	},
	{
		Name: "shard_unavailable", Severity: Page,
		Reason: api.ReasonNoCopy, from: wholeCluster,
		Title:   "A shard is unavailable",
		Means:   "None of the shard's replicas responds. Feeds and searches on sharded collections omit its items and report which shard is missing.",
		holds:   "every shard has a replica",
		fails:   "Some items cannot be read",
		Command: "tidalctl shards",
		Steps: []string{
			"tidalctl shards",
			"start tidald on the members that hold it",
			"if all their disks are lost: tidald restore-shard NUMBER STORE",
			"if there is no backup either: tidalctl shards reset NUMBER",
		},
		Alerts: []Alert{{
			Expr:    `max by (namespace, job) (tidal_shard_unavailable) > 0`,
			For:     "1m",
			Summary: "Some shards of {{ $labels.job }} have no available replica, so feeds and searches omit their items.",
		}},
	},
	{
		Name: "not_measured", Severity: Page, Unit: MS, Limit: scrapeLimit,
		measure: scrapes, from: upkeepOfMembers,
		Title:   "Prometheus no longer scrapes any member",
		Means:   "Prometheus scraped the cluster within the last day but has since stopped, so none of the cluster's other alerts can fire.",
		holds:   "Prometheus scrapes the members",
		passes:  "Prometheus scraped a member {value} ago",
		fails:   "Prometheus has not scraped a member for {value}",
		Action:  "Fix Prometheus scraping; no alert can fire without it",
		Lead:    "Details:",
		Command: "tidalctl status",
		Steps:   []string{"check that Prometheus is running and can reach each member's metrics.bind address", "tidalctl doctor"},
		Alerts: []Alert{{
			Note: "covers clusters seen within the last day; the other alerts need at least one member to be scraped",
			Expr: `(group by (namespace, job) (last_over_time(tidal_replica_is_leader[1d])) unless group by (namespace, job) (tidal_replica_is_leader))
				  or on () absent(tidal_replica_is_leader)`,
			For:     "2m",
			Summary: `No member of {{ or $labels.job "any cluster" }} responds to Prometheus.`,
		}},
	},
}
