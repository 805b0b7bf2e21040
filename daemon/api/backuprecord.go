package api

import "time"

// HeaderBackupReports is set on a snapshot or log request by a caller that will send a BackupReport once the
// data is in its store. Without the header, a member assumes that whatever it serves has been backed up.
const HeaderBackupReports = "Tidal-Backup-Reports"

// Thresholds for detecting that backups have stopped.
const (
	// BackupAgeLimit is the backup age that indicates a missed nightly run.
	BackupAgeLimit = 24*time.Hour + backupJobGrace
	// BackupLogLimit is the maximum lag of the archived log.
	BackupLogLimit = time.Minute
	// BackupFollowerRetired is used to detect that a backup follower was retired. If a full backup completes
	// this long after the follower's last report, no follower is expected any longer.
	BackupFollowerRetired = 24 * time.Hour
	// MaxBackupPeriod is the maximum interval between scheduled backups.
	MaxBackupPeriod = 366 * 24 * time.Hour

	// backupJobGrace allows for a job that starts late or runs longer than it did last time.
	backupJobGrace = 2 * time.Hour
	// backupClockGrace is how far ahead another member's clock may be before its timestamps are distrusted.
	backupClockGrace = 5 * time.Minute
)

// BackupReport is the body of POST /cluster/backups, in which a backup command reports what it has written to
// its store. An absent field leaves that part of the BackupRecord unchanged.
type BackupReport struct {
	// Saved is set if a full backup has just been stored.
	Saved bool `json:"saved,omitempty"`
	// LogUntil is the latest point in time that can be restored from the store's log.
	LogUntil time.Time `json:"log_until,omitzero"`
	// EveryMS is the interval of the scheduled full backup job, or 0 if the job was deliberately turned off.
	EveryMS *int64 `json:"every_ms,omitempty"`
	// Following is true while a backup follower runs, and false once it was turned off on purpose.
	Following *bool `json:"following,omitempty"`
	// Directory is the store's path if it is a directory, and MountPoint is where its file system is mounted.
	Directory  string `json:"directory,omitempty"`
	MountPoint string `json:"mount_point,omitempty"`
	// Store names the store of the follower that reports, so that each one is watched separately. Retired is set if
	// that store no longer needs a follower.
	Store   string `json:"store,omitempty"`
	Retired bool   `json:"retired,omitempty"`
	// AgentProgress is set by a backup agent.
	AgentProgress
	// SavedIn names the store that has just received a full backup.
	SavedIn string `json:"saved_in,omitempty"`
}

// BackupRecord is a member's record of its cluster's backups. It is not replicated through the log. Instead,
// each part carries a timestamp and the last writer wins, so members can merge their records in any order.
type BackupRecord struct {
	// SavedAt is when the last full backup completed, or zero if none is known.
	SavedAt time.Time `json:"saved_at,omitzero"`
	// LogUntil is the time up to which the log has been archived, or zero if no archive is known.
	LogUntil time.Time       `json:"log_until,omitzero"`
	Job      BackupJob       `json:"job,omitzero"`
	Follower BackupFollower  `json:"follower,omitzero"`
	Store    BackupDirectory `json:"store,omitzero"`
	SavedIn  SavedStore      `json:"saved_in,omitzero"`
	// Followed is a pointer so that records stay comparable. Use Stores to read it.
	Followed *[]FollowedStore `json:"followed,omitempty"`
	// RestoredAt is when the cluster was restored from another cluster's backup, or zero.
	RestoredAt time.Time `json:"restored_at,omitzero"`
	// RestoredFrom is the point in that cluster's log at which this one began.
	RestoredFrom RestorePoint `json:"restored_from,omitzero"`
}

// RestorePoint identifies the last log entry that a restore included.
type RestorePoint struct {
	ClusterID string `json:"cluster_id"`
	History   string `json:"history"`
	Index     uint64 `json:"index"`
}

// BackupJob is the last report from the scheduled full backup job.
type BackupJob struct {
	At      time.Time `json:"at"`
	EveryMS int64     `json:"every_ms"` // 0 if the job was deliberately turned off
}

// BackupFollower is the last report from a backup follower.
type BackupFollower struct {
	At        time.Time `json:"at"`
	Following bool      `json:"following"` // false if the follower was deliberately turned off
}

// BackupDirectory is the last directory store that was reported with a mount point.
type BackupDirectory struct {
	At         time.Time `json:"at"`
	Directory  string    `json:"directory"`
	MountPoint string    `json:"mount_point"`
}

// SavedStore is the last store that was reported to have received a full backup.
type SavedStore struct {
	At    time.Time `json:"at"`
	Store string    `json:"store"`
}

// With returns r updated with a report that arrived at time now.
func (r BackupRecord) With(report BackupReport, now time.Time) BackupRecord {
	var news BackupRecord
	if report.Saved {
		news.SavedAt = now
	}
	news.LogUntil = report.LogUntil.UTC()
	if news.LogUntil.After(now) {
		news.LogUntil = now
	}
	if report.EveryMS != nil {
		news.Job = BackupJob{At: now, EveryMS: *report.EveryMS}
	}
	if report.Following != nil {
		news.Follower = BackupFollower{At: now, Following: *report.Following}
	}
	if report.Directory != "" {
		news.Store = BackupDirectory{At: now, Directory: report.Directory, MountPoint: report.MountPoint}
	}
	if report.SavedIn != "" {
		news.SavedIn = SavedStore{At: now, Store: report.SavedIn}
	}
	news.Followed = r.storesAfter(report, news.LogUntil, now)
	if report.Agent != "" { // The store's policy says what to expect, even after it has been disabled.
		news.LogUntil = time.Time{}
	}
	if report.Agent != "" && r.followsOnly(report.Store) { // The agent replaces the user's own follower.
		news.Follower = BackupFollower{At: now}
	}

	return news.Merge(r, now) // On equal timestamps, the new report wins.
}

// Merge combines r and other, keeping the newer version of each part. A timestamp in the future loses to one
// that is not, because otherwise a single wrong clock would hide all later reports.
func (r BackupRecord) Merge(other BackupRecord, now time.Time) BackupRecord {
	horizon := now.Add(backupClockGrace)
	replaces := func(theirs, ours time.Time) bool {
		bothKnown := !theirs.IsZero() && !ours.IsZero()
		if bothKnown && theirs.After(horizon) != ours.After(horizon) {
			return ours.After(horizon)
		}
		return theirs.After(ours)
	}

	if replaces(other.SavedAt, r.SavedAt) {
		r.SavedAt = other.SavedAt
	}
	if replaces(other.LogUntil, r.LogUntil) {
		r.LogUntil = other.LogUntil
	}
	if replaces(other.Job.At, r.Job.At) {
		r.Job = other.Job
	}
	if replaces(other.Follower.At, r.Follower.At) {
		r.Follower = other.Follower
	}
	if replaces(other.Store.At, r.Store.At) {
		r.Store = other.Store
	}
	if replaces(other.SavedIn.At, r.SavedIn.At) {
		r.SavedIn = other.SavedIn
	}
	if replaces(other.RestoredAt, r.RestoredAt) {
		r.RestoredAt = other.RestoredAt
		r.RestoredFrom = other.RestoredFrom
	}
	r.Followed = mergeStores(r.Followed, other.Followed, replaces)
	return r
}

// AwaitsFirstBackup reports whether the cluster was restored, and nobody has saved a backup since, scheduled one or turned
// them off. Whoever needed a backup once presumably wants another.
func (r BackupRecord) AwaitsFirstBackup() bool {
	return !r.RestoredAt.IsZero() && r.SavedAt.IsZero() && r.Job.At.IsZero()
}

// FullDue returns when the next full backup becomes overdue, or the zero time if none is expected.
func (r BackupRecord) FullDue() time.Time {
	if r.AwaitsFirstBackup() {
		return r.RestoredAt.Add(BackupAgeLimit)
	}
	if r.Job.EveryMS == 0 {
		return time.Time{}
	}

	since := r.Job.At
	if r.SavedAt.After(since) {
		since = r.SavedAt
	}
	return since.Add(BackupAgeLimitFor(time.Duration(r.Job.EveryMS) * time.Millisecond))
}

// BackupAgeLimitFor returns the backup age that indicates a missed run of a job with the given period.
func BackupAgeLimitFor(period time.Duration) time.Duration {
	return max(period+backupJobGrace, BackupAgeLimit)
}

// LogDue returns when the first backup follower starts to count as stopped or lagging, or the zero time if no
// follower is expected.
func (r BackupRecord) LogDue() time.Time {
	first := r.anyFollowerDue()
	for _, s := range r.Stores() {
		if due := s.Due(); !due.IsZero() && (first.IsZero() || due.Before(first)) {
			first = due
		}
	}
	return first
}

// anyFollowerDue is LogDue for the most recent report from any follower, which need not have named its store.
func (r BackupRecord) anyFollowerDue() time.Time {
	since := r.LogUntil
	if since.IsZero() { // The follower is saving its first full backup.
		since = r.Follower.At
	}

	retired := r.SavedAt.Sub(r.Follower.At) > BackupFollowerRetired
	if !r.Follower.Following || retired {
		return time.Time{}
	}
	return since.Add(BackupLogLimit)
}

// BackupRecord merges the records of all responding members. kept is false if none of them has a record.
func (s Status) BackupRecord() (merged BackupRecord, kept bool) {
	for _, r := range s.Regions {
		if r.Upkeep != nil && r.Upkeep.Backups != nil {
			merged = merged.Merge(*r.Upkeep.Backups, s.At)
			kept = true
		}
	}
	return s.withFurthestAgents(merged), kept
}
