package api

import "time"

// HeaderBackupReports of a request for a snapshot or the log says that the caller sends a BackupReport once its store has the data.
// Without the header, a member records what it serves as backed up.
const HeaderBackupReports = "Tidal-Backup-Reports"

// The limits after which backups count as stopped.
const (
	// BackupAgeLimit is the age of a nightly backup that shows that a night was missed.
	BackupAgeLimit = 24*time.Hour + backupJobGrace
	// BackupLogLimit is how far the copy of the log may be behind.
	BackupLogLimit = time.Minute
	// BackupFollowerRetired is how long after the end of the copied log a full backup shows that the cluster does without a follower now.
	BackupFollowerRetired = 24 * time.Hour
	// MaxBackupPeriod is the longest period of a job.
	MaxBackupPeriod = 366 * 24 * time.Hour

	// backupJobGrace allows for a job that begins late, or takes longer than the last time.
	backupJobGrace = 2 * time.Hour
	// backupClockGrace is how far the clock of another member may be ahead before its times count as wrong.
	backupClockGrace = 5 * time.Minute
)

// BackupReport is the body of POST /cluster/backups, with which a backup command says what its store has accepted. An absent field
// leaves that part of the BackupRecord as it is.
type BackupReport struct {
	// Saved says that a whole backup has just been stored.
	Saved bool `json:"saved,omitempty"`
	// LogUntil is the latest moment that the store can restore with its log.
	LogUntil time.Time `json:"log_until,omitzero"`
	// EveryMS is the period of the job that saves full backups; 0: that job was turned off on purpose.
	EveryMS *int64 `json:"every_ms,omitempty"`
	// Following is true while a backup follower runs, and false once it was turned off on purpose.
	Following *bool `json:"following,omitempty"`
	// Directory is the path of a store in a directory, and MountPoint the place at which its file system is mounted.
	Directory  string `json:"directory,omitempty"`
	MountPoint string `json:"mount_point,omitempty"`
}

// BackupRecord is what a member stores about the backups of its cluster. It is not replicated by the log. Each part has its own time,
// so members merge their records in any order.
type BackupRecord struct {
	// SavedAt is when the last whole backup was completed; absent: none is known.
	SavedAt time.Time `json:"saved_at,omitzero"`
	// LogUntil is the moment up to which the log was copied; absent: no copy is known.
	LogUntil time.Time       `json:"log_until,omitzero"`
	Job      BackupJob       `json:"job,omitzero"`
	Follower BackupFollower  `json:"follower,omitzero"`
	Store    BackupDirectory `json:"store,omitzero"`
}

// BackupJob is the last report of the job that saves full backups.
type BackupJob struct {
	At      time.Time `json:"at"`
	EveryMS int64     `json:"every_ms"` // 0: it was turned off on purpose
}

// BackupFollower is the last report of a backup follower.
type BackupFollower struct {
	At        time.Time `json:"at"`
	Following bool      `json:"following"` // false: it was turned off on purpose
}

// BackupDirectory is the last store in a directory that was reported with a mount point.
type BackupDirectory struct {
	At         time.Time `json:"at"`
	Directory  string    `json:"directory"`
	MountPoint string    `json:"mount_point"`
}

// With returns the record after a report that has arrived at now.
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

	return news.Merge(r, now) // Of two reports at the same time, the later one counts.
}

// Merge returns the later one of each part of two records. A time in the future gives way to any that is not, or else one wrong clock
// would hide all later reports.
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
	return r
}

// FullDue returns the time after which the job has missed a backup; zero: no job has announced itself.
func (r BackupRecord) FullDue() time.Time {
	if r.Job.EveryMS == 0 {
		return time.Time{}
	}

	since := r.Job.At
	if r.SavedAt.After(since) {
		since = r.SavedAt
	}
	period := time.Duration(r.Job.EveryMS) * time.Millisecond
	return since.Add(max(period+backupJobGrace, BackupAgeLimit))
}

// LogDue returns the time after which the backup follower has stopped or is behind; zero: no follower is expected.
func (r BackupRecord) LogDue() time.Time {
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

// BackupRecord merges the records of all members that have responded. The result is false if none of them keeps one.
func (s Status) BackupRecord() (merged BackupRecord, kept bool) {
	for _, r := range s.Regions {
		if r.Upkeep != nil && r.Upkeep.Backups != nil {
			merged = merged.Merge(*r.Upkeep.Backups, s.At)
			kept = true
		}
	}
	return merged, kept
}
