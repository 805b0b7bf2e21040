package backupagent

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Findings is what an agent has found out about a store and its own cluster.
type Findings struct {
	Agent   string
	Cluster string

	// Owner is the cluster of the store's newest backup, or empty if it has none.
	Owner string
	// HasOwnBackup reports whether the store has any backup of Cluster.
	HasOwnBackup bool
	// LastWrite is the time of the newest data that Owner has stored.
	LastWrite time.Time
	// HasDirectoryID reports whether a directory is marked with the policy's DirectoryID.
	HasDirectoryID bool

	// RestoredAt is when Cluster was restored, and Replaced lists the clusters whose data that has set aside.
	RestoredAt time.Time
	Replaced   []string
}

// IsElsewhere reports whether a store is a directory that only another host sees. It needs only f.Agent and
// f.HasDirectoryID.
func IsElsewhere(p api.BackupPolicy, f Findings) bool {
	return p.IsDirectory() && p.Host != "" && p.Host != f.Agent && !f.HasDirectoryID
}

// IsOverridden reports whether an operator has told the agents to take a store over, and they have yet to do so.
func IsOverridden(store api.BackupStore) bool {
	return store.Policy.TakesOver && !store.Paused && store.AwaitsSave()
}

// MayServe returns an error unless an agent with these findings may write to the store. If it may and the store has
// another owner, the next backup takes it over, so the caller must also confirm that the owner has stopped.
func MayServe(store api.BackupStore, f Findings) error {
	p := store.Policy
	if IsElsewhere(p, f) {
		return errors.New("the directory was set up on " + p.Host + ", and this host does not see it")
	}

	former := f.Owner
	if former == "" && store.Paused {
		former = p.ClusterID
	}

	switch {
	case former == "" || former == f.Cluster, IsOverridden(store):
		return nil
	case f.HasOwnBackup || !slices.Contains(f.Replaced, former):
		return &OtherClusterError{Owner: former}
	case f.LastWrite.After(f.RestoredAt):
		// The cluster that these hosts once belonged to lives on elsewhere, so this one is only a copy.
		return &OtherClusterError{Owner: former}
	}
	return nil
}

// LostRetentionError means that the cluster has lost a change to a store's retention, as it can in a recovery, or in a
// restore from another store.
type LostRetentionError struct {
	// Recorded is the policy that the store has recorded.
	Recorded api.BackupPolicy
}

func (e *LostRetentionError) Error() string {
	return fmt.Sprintf("the cluster has lost the retention that was set at %s, so no backups are removed until it has that again",
		e.Recorded.RetentionSetAt.UTC().Format(time.RFC3339))
}

// CheckRetention returns a *LostRetentionError if the policies in p's store have a later retention for it than p, which keeps
// backups that p would remove.
func CheckRetention(p api.BackupPolicy, stored api.BackupPolicies) error {
	recorded, _ := stored.Find(p.Store)

	// Neither suffices alone: a recovered cluster reuses versions, and a leader's clock may have been ahead.
	isLater := recorded.RetentionVersion > p.RetentionVersion && recorded.RetentionSetAt.After(p.RetentionSetAt)
	if isLater && !p.KeepingAlso(recorded).HasSameRetention(p) {
		return &LostRetentionError{Recorded: recorded}
	}
	return nil
}

// NextSave returns when the first scheduled full backup after the time last is due, or false if none is scheduled.
func NextSave(p api.BackupPolicy, last time.Time) (time.Time, bool) {
	if p.EveryMS == 0 {
		return time.Time{}, false
	}

	periods := (last.UnixMilli()-p.AtMS)/p.EveryMS + 1
	return time.UnixMilli(p.AtMS + periods*p.EveryMS).UTC(), true
}
