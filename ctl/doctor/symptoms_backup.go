package doctor

// backupSymptoms concern backups and point-in-time recovery.
var backupSymptoms = []Symptom{
	{
		Name: "backup_store", Severity: Ticket,
		measure: backupStore, from: wholeCluster,
		Title:   "The backup store is unhealthy",
		Means:   "Counts the backups in the store whose metadata is corrupt. The check also fails if the newest backup belongs to another cluster, because a restore would choose it.",
		holds:   "the backup store is healthy",
		Action:  "Repair the backup store",
		Lead:    "To list its contents:",
		Command: "tidalctl backup list {store}",
	},
	{
		Name: "backup_age", Severity: Ticket, Unit: MS, Limit: 26 * hour,
		measure: backupAge, from: wholeCluster,
		Title:   "There is no recent backup",
		Means:   "Measures the age of this cluster's newest backup in the context's backup store. Without \"backup follow\", a restore loses all writes made since then.",
		holds:   "the newest backup is recent",
		passes:  "The newest backup is {value} old",
		fails:   "The newest backup is {value} old",
		absent:  "No backup was found",
		Action:  "There is no recent backup",
		Lead:    "To save one:",
		Command: "tidalctl backup save {store}", Cures: true,
		Alerts: []Alert{{
			Note: "for the CronJob in deploy/kubernetes; these metrics come from kube-state-metrics",
			Expr: `time() - (kube_cronjob_status_last_successful_time{cronjob="tidal-backup"}
				  or kube_cronjob_created{cronjob="tidal-backup"}) > {limit}`,
			Summary: "The last backup in namespace {{ $labels.namespace }} was saved {{ $value | humanizeDuration }} ago. See the backup job's log for the reason.",
		}},
	},
	{
		Name: "recovery_point", Severity: Ticket, Unit: MS, Limit: minute,
		measure: recoveryPoint, from: wholeCluster,
		Title:   "The log is not being copied to the backup store",
		Means:   "Reports the latest time that point-in-time recovery can restore. If \"backup follow\" has been copying the log, the check measures how far behind that copy is.",
		holds:   "the copied log is current",
		passes:  "The copied log is {value} behind",
		full:    "The recovery point is {detail}",
		fails:   "The copied log is {value} behind",
		Action:  "Restart the backup follower as a service",
		Command: "tidalctl backup follow {store}",
		Alerts: []Alert{{
			Note: "for the Deployment in deploy/kubernetes, when it has no pod or no member has sent it any log; a member that is not scraped may be sending it",
			Expr: `max by (namespace) (kube_deployment_spec_replicas{deployment="tidal-backup-follow"}) > 0
				and on (namespace) (
				  max by (namespace) (kube_deployment_status_replicas_available{deployment="tidal-backup-follow"}) == 0
				  or count by (namespace) (tidal_member_info)
				    unless sum by (namespace) (rate(tidal_httpd_requests_total{route=~"GET /cluster/snapshot.*", status="200"}[2m])) > 0
				    unless on (namespace) (` + peersNotScraped + `))`,
			For:     "5m",
			Summary: "The cluster's log in namespace {{ $labels.namespace }} is not being copied. See the output of the Deployment that runs backup follow for the reason.",
		}, {
			Note: "for any backup follower that runs with --metrics-addr; a sample may be a minute old. The value ages in the same way whether the follower is dead or cannot write. After a day, a missing follower can only be detected by its job name, which should therefore end with tidal-backup-follow.",
			Expr: `time() - max by (namespace, job) (last_over_time(tidal_backup_recovery_point_timestamp_seconds[1d])) > {limit} + 60
				or max by (namespace, job) (up{job=~".*tidal-backup-follow"}) == 0`,
			For:     "5m",
			Label:   "source: follower",
			Summary: "The backup store for {{ $labels.job }} is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason.",
		}},
	},
	{
		Name: "backups_stopped", Severity: Ticket,
		measure: stoppedBackups, from: wholeCluster,
		Title:   "Backups have stopped",
		Means:   "The members record each backup, so this check does not need access to the store. It fails if a job that has reported its schedule misses a backup, or if the log that \"backup follow\" copies is more than a minute behind. Otherwise, a backup that is older than 26 hours is only a warning. A restored cluster warns until it has a backup of its own, and fails after 26 hours.",
		holds:   "backups are running",
		Action:  "Restart the backups",
		Lead:    "Steps:",
		Command: "tidalctl explain backups_stopped",
		Steps: []string{
			"on the host that saves them, see why they fail: sudo journalctl --unit 'tidal-backup-*'",
			"if that host was replaced or its package was reinstalled: sudo tidalctl backup enable STORE",
			"if the cluster was restored on new machines, and no other cluster uses the store, first run: sudo tidalctl backup save STORE --override=other_cluster",
			"if only one of several stores is no longer needed: tidalctl backup disable --store STORE",
			"if they were stopped on purpose: tidalctl backup disable",
		},
		Alerts: []Alert{{
			Note:    "a member that has missed a report fetches it from the others within 5 minutes",
			Expr:    `time() - (max by (namespace, job) (tidal_member_backup_due_timestamp_seconds) > 0) > 0`,
			For:     "10m",
			Label:   "kind: full",
			Summary: "The backup job for {{ $labels.job }} has missed a backup.",
		}, {
			Expr:    `time() - (max by (namespace, job) (tidal_member_backup_log_due_timestamp_seconds) > 0) > 60`,
			For:     "10m",
			Label:   "kind: log",
			Summary: "The backup follower for {{ $labels.job }} has stopped or cannot copy the log.",
		}},
	},
}
