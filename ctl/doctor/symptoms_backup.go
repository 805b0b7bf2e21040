package doctor

// fullBackupOverdue selects the clusters that have missed a scheduled full backup.
const fullBackupOverdue = `time() - (max by (namespace, job) (tidal_member_backup_due_timestamp_seconds) > 0) > 0`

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
		Means:   "Measures the age of this cluster's newest backup in the context's backup store. If full backups are scheduled less often than daily, the limit is their period plus two hours. Without continuous backup, a restore loses all writes made since then.",
		holds:   "the newest backup is recent",
		passes:  "The newest backup is {value} old",
		fails:   "The newest backup is {value} old",
		absent:  "No backup was found",
		Action:  "There is no recent backup",
		Lead:    "To save one:",
		Command: "tidalctl backup save {store}", Cures: true,
		Alerts: []Alert{{
			Note: "a backup is overdue, and no other store has a recent one either",
			Expr: `time() - (max by (namespace, job) (tidal_member_backup_saved_timestamp_seconds) > 0) > {limit}
				and ` + fullBackupOverdue,
			For:     "10m",
			Summary: "The last full backup of {{ $labels.job }} was saved {{ $value | humanizeDuration }} ago.",
		}},
	},
	{
		Name: "recovery_point", Severity: Ticket, Unit: MS, Limit: minute,
		measure: recoveryPoint, from: wholeCluster,
		Title:   "The log is not being copied to the backup store",
		Means:   "Reports the latest time that point-in-time recovery can restore. If the log is backed up continuously, the check measures how far behind that copy is.",
		holds:   "the copied log is current",
		passes:  "The copied log is {value} behind",
		full:    "The recovery point is {detail}",
		fails:   "The copied log is {value} behind",
		Action:  "The log is not being backed up",
		Lead:    "Run this as a service:",
		Command: "tidalctl backup follow {store}",
		Steps: []string{
			"if the store has a policy, see why its agents fail: tidalctl status",
			"if you run the backup follower yourself, restart it as a service: tidalctl backup follow STORE",
		},
		Alerts: []Alert{{
			Note: "for a backup agent or follower that runs with --metrics-addr; a sample may be a minute old. The value ages in the same way whether the follower is dead or cannot write. After a day, a missing follower can only be detected by its job name, which should therefore end with tidal-backup-follow.",
			Expr: `time() - max by (namespace, job) (last_over_time(tidal_backup_recovery_point_timestamp_seconds[1d])) > {limit} + 60
				  unless on (namespace) max by (namespace) (tidal_member_backup_log_due_timestamp_seconds) == 0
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
		Means:   "The members record each backup, so this check does not need access to the store. It fails if no agent serves a store that has a policy, if an agent reports an error, if a scheduled full backup is missed, or if the copied log is more than a minute behind. Without a schedule, a backup that is older than 26 hours is only a warning. A restored cluster warns until its backups resume or are turned off, and fails after 26 hours.",
		holds:   "backups are running",
		Action:  "Backups need attention",
		Lead:    "Steps:",
		Command: "tidalctl explain backups_stopped",
		Steps: []string{
			"to see each store's state and its agents' errors: tidalctl status",
			"if no agent is running, start the agents' Deployment, or on each member's host: sudo systemctl enable --now tidal-backup",
			"if an agent keeps running but is not listed, it may lack a key: tidalctl keys issue backup --roles backup",
			"if a directory's host is gone, on another member's host: sudo tidalctl backup enable STORE",
			"if a policy is paused in a copy, such as staging: tidalctl backup disable --store STORE",
			"if a policy is paused, and this cluster replaces the one that was backed up: tidalctl backup enable STORE --override=other_cluster",
			"if another cluster has taken the store over by mistake, disable its backups, and then in this cluster: tidalctl backup enable STORE --override=other_cluster",
			"if the store has writes that the cluster lacks, and you want them at the cost of the cluster's own writes since then: tidalctl backup restore STORE",
			"if you keep the cluster instead: tidalctl backup enable NEW_STORE, and then tidalctl backup disable --store STORE",
			"if pruning fails, look for corruption: tidalctl backup verify STORE",
			"if you schedule backup save or backup follow yourself, restart that job",
			"if only one of several stores is no longer needed: tidalctl backup disable --store STORE",
			"if they were stopped on purpose: tidalctl backup disable",
		},
		Alerts: []Alert{{
			Note:    "a member that has missed a report fetches it from the others within 5 minutes",
			Expr:    fullBackupOverdue,
			For:     "10m",
			Label:   "kind: full",
			Summary: "A scheduled full backup of {{ $labels.job }} was missed.",
		}, {
			Expr:    `time() - (max by (namespace, job) (tidal_member_backup_log_due_timestamp_seconds) > 0) > 60`,
			For:     "10m",
			Label:   "kind: log",
			Summary: "The log of {{ $labels.job }} is not reaching one of its backup stores.",
		}, {
			Note:    "the median ignores a member that has missed the agents' reports",
			Expr:    `quantile by (namespace, job) (0.5, tidal_member_backup_failing_stores) > 0`,
			For:     "10m",
			Label:   "kind: agent",
			Summary: "A backup store of {{ $labels.job }} has no agent, or its agent cannot save or prune.",
		}, {
			Expr:    `max by (namespace, job) (tidal_member_backup_paused_stores) > 0`,
			For:     "26h",
			Label:   "kind: paused",
			Summary: "The backups of {{ $labels.job }} have been paused since it was restored.",
		}},
	},
}
