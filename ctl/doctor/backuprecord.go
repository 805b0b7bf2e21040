package doctor

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// stoppedBackups counts the stores whose policies are not being carried out, and the kinds of the user's own backups (full
// and continuous) that have stopped, according to the members' records.
//
// The check can fail only for a policy, or for a job or follower that has registered itself. A backup that is merely
// old may have been a one-off, so it produces only a warning.
func stoppedBackups(s Input) measured {
	record, kept := s.BackupRecord()
	if !kept {
		return measured{detail: "no member reports it"}
	}

	var found tally
	var running []string
	var first cure // of the first backup that was missed, or else of the first that is old
	missed := false
	for _, kind := range backupKinds(s, record) {
		if kind.missed && !missed || kind.old && found.count == 0 {
			first = kind.cure
		}

		switch {
		case kind.missed || kind.old:
			found.add("", kind.detail)
		case kind.detail != "":
			running = append(running, kind.detail)
		}
		missed = missed || kind.missed
	}

	m := found.measured().withCure(first)
	m.minor = !missed
	switch {
	case found.count > 0:
		return m
	case len(running) == 0:
		return measured{detail: "the members have no record of a backup"}
	}
	m.detail = strings.Join(running, "; ")
	return m
}

// backupKinds returns the state of each policy, followed by that of the user's own jobs.
func backupKinds(s Input, record api.BackupRecord) (kinds []backupKind) {
	for _, store := range policyStores(s.Status) {
		kinds = append(kinds, policyBackups(store, record, s.At))
	}

	// A policy sets its own limit for the age of a backup.
	if len(kinds) == 0 || record.Job.EveryMS > 0 {
		kinds = append(kinds, fullBackups(record, s.At))
	}

	if stopped := stoppedStores(record, s.At); len(stopped) > 0 {
		return append(kinds, stopped...)
	}
	return append(kinds, copiedLog(record, s.At))
}

// backupKind is the state of a policy, or of the user's own full backups or continuous log backup.
type backupKind struct {
	missed bool   // a scheduled backup is overdue
	old    bool   // there is no recent backup, but none is overdue
	detail string // empty if there is no backup of this kind
	cure   cure   // zero if the symptom's steps apply
}

func policyBackups(b BackupStore, r api.BackupRecord, now time.Time) backupKind {
	kind := backupKind{missed: b.Bad(), detail: b.Store + ": " + b.Detail, cure: b.cure}
	switch b.State {
	case StoreOK:
		kind.detail = b.Store + ": recovery point " + b.Age(now) + ", served by " + b.ServedBy
	case StorePaused: // The operator has a day to decide whether the restored cluster needs backups.
		kind.detail = b.Store + " is paused: " + b.Detail
		kind.missed = now.Sub(r.RestoredAt) > api.BackupAgeLimit
		kind.old = true
	}
	return kind
}

func fullBackups(r api.BackupRecord, now time.Time) backupKind {
	due := r.FullDue()
	kind := backupKind{missed: !due.IsZero() && now.After(due)}

	switch {
	case r.AwaitsFirstBackup():
		kind.detail = "the cluster was restored " + ageOf(r.RestoredAt, now) + " ago, and has no backup of its own yet"
		kind.old = true
	case !r.SavedAt.IsZero():
		kind.detail = "the last full backup is " + ageOf(r.SavedAt, now) + " old"
		turnedOff := due.IsZero() && r.Job.At.After(r.SavedAt)
		kind.old = due.IsZero() && !turnedOff && now.Sub(r.SavedAt) > api.BackupAgeLimit
	case !due.IsZero():
		kind.detail = "the backup job has not saved a backup in " + ageOf(r.Job.At, now)
	}
	return kind
}

func copiedLog(r api.BackupRecord, now time.Time) backupKind {
	turnedOff := !r.Follower.Following && !r.Follower.At.Before(r.LogUntil)
	if turnedOff {
		return backupKind{}
	}

	due := r.LogDue()
	kind := backupKind{missed: !due.IsZero() && now.After(due)}
	if r.LogUntil.IsZero() {
		kind.detail = "the backup follower had no full backup when it last reported, " + ageOf(r.Follower.At, now) + " ago"
		kind.old = true
		return kind
	}

	kind.detail = "the copied log is " + ageOf(r.LogUntil, now) + " behind"
	kind.old = due.IsZero() && now.Sub(r.LogUntil) > api.BackupLogLimit
	return kind
}

// stoppedStores returns the stores whose followers have stopped or are lagging.
func stoppedStores(r api.BackupRecord, now time.Time) (stopped []backupKind) {
	for _, s := range r.Stores() {
		if due := s.Due(); due.IsZero() || !now.After(due) {
			continue
		}

		detail := "the copied log is " + ageOf(s.LogUntil, now) + " behind in " + s.Store
		if s.LogUntil.IsZero() {
			detail = "the backup follower had no full backup in " + s.Store + " when it last reported, " + ageOf(s.At, now) + " ago"
		}
		stopped = append(stopped, backupKind{missed: true, detail: detail})
	}
	return stopped
}

func ageOf(t, now time.Time) string { return words.WholeSeconds(max(now.Sub(t), 0)) }
