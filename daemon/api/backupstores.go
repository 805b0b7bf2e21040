package api

import (
	"cmp"
	"slices"
	"time"
)

// MaxFollowedStores is the number of stores whose backup followers are watched individually.
const MaxFollowedStores = 16

// FollowedStore is the last report from the backup follower of one store.
type FollowedStore struct {
	Store     string    `json:"store"`
	At        time.Time `json:"at"`
	Following bool      `json:"following"` // false if the store was deliberately retired
	// LogUntil is the time up to which the store has the log, or zero while its first full backup is being saved.
	LogUntil time.Time `json:"log_until,omitzero"`

	// AgentProgress is zero unless an agent has sent the report. Its policy then says what is expected, and Following is false.
	AgentProgress
}

// AgentProgress is what a backup agent reports about a store that it serves.
type AgentProgress struct {
	Agent string `json:"agent,omitempty"`
	// SavedAt is when the store's newest full backup was taken.
	SavedAt time.Time `json:"saved_at,omitzero"`
	// SavedVersion is the latest version of the policy under which a full backup was saved.
	SavedVersion uint64 `json:"saved_version,omitempty"`
	// Failure is the error of the last save, prune or attempt to copy the log, or empty if it succeeded.
	Failure string `json:"failure,omitempty"`
}

// progressOf returns the last report about a store, or the zero value.
func (r BackupRecord) progressOf(store string) FollowedStore {
	for _, s := range r.Stores() {
		if s.Store == store {
			return s
		}
	}
	return FollowedStore{}
}

// followsOnly reports whether a follower is expected for store, and for no other.
func (r BackupRecord) followsOnly(store string) bool {
	followsOther := slices.ContainsFunc(r.Stores(), func(s FollowedStore) bool { return s.Following && s.Store != store })
	return r.progressOf(store).Following && !followsOther
}

// Due returns when the store's follower starts to count as stopped or lagging, or the zero time if it was retired.
func (s FollowedStore) Due() time.Time {
	if !s.Following {
		return time.Time{}
	}
	return cmp.Or(s.LogUntil, s.At).Add(BackupLogLimit)
}

// Stores returns the followed stores, by name. The caller must not modify the result.
func (r BackupRecord) Stores() []FollowedStore {
	if r.Followed == nil {
		return nil
	}
	return *r.Followed
}

// storesAfter returns what a report says about individual stores.
func (r BackupRecord) storesAfter(report BackupReport, logUntil, now time.Time) *[]FollowedStore {
	turnsAllOff := report.Store == "" && report.EveryMS != nil && report.Following != nil && !*report.Following
	if turnsAllOff {
		var retired []FollowedStore
		for _, s := range r.Stores() {
			retired = append(retired, FollowedStore{Store: s.Store, At: now})
		}
		if len(retired) > 0 {
			return &retired
		}
	}

	if report.Store == "" {
		return nil
	}
	if report.Agent == "" {
		followed := FollowedStore{Store: report.Store, At: now, Following: !report.Retired, LogUntil: logUntil}
		if earlier := r.progressOf(report.Store); earlier.Agent != "" { // A manual run must not hide the agent's progress.
			followed.AgentProgress = earlier.AgentProgress
		}
		return &[]FollowedStore{followed}
	}

	// An agent that has just taken over knows less than its predecessor did.
	earlier := r.progressOf(report.Store)
	progress := FollowedStore{Store: report.Store, At: now, LogUntil: cmp.Or(logUntil, earlier.LogUntil), AgentProgress: report.AgentProgress}
	progress.SavedAt = cmp.Or(progress.SavedAt, earlier.SavedAt).UTC()
	progress.SavedVersion = max(progress.SavedVersion, earlier.SavedVersion)
	return &[]FollowedStore{progress}
}

// mergeStores combines two lists, keeping the newer report for each store. It returns ours itself if nothing changes,
// so that records can be compared with ==.
func mergeStores(ours, theirs *[]FollowedStore, replaces func(theirs, ours time.Time) bool) *[]FollowedStore {
	before := BackupRecord{Followed: ours}.Stores()
	merged := slices.Clone(before)
	for _, s := range (BackupRecord{Followed: theirs}).Stores() {
		i := slices.IndexFunc(merged, func(other FollowedStore) bool { return other.Store == s.Store })
		if i < 0 {
			merged = append(merged, s)
		} else if replaces(s.At, merged[i].At) {
			merged[i] = s
		}
	}

	// Beyond the limit, forget the stores that have been silent for the longest.
	slices.SortFunc(merged, func(a, b FollowedStore) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Store, b.Store)) })
	merged = merged[:min(len(merged), MaxFollowedStores)]
	slices.SortFunc(merged, func(a, b FollowedStore) int { return cmp.Compare(a.Store, b.Store) })

	if slices.Equal(merged, before) {
		return ours
	}
	return &merged
}

// withFurthestAgents returns merged with, for each store, the report of the agent that has archived the most. An agent that
// has lost its lease behind a partition keeps reporting its failure to the members on its side.
func (s Status) withFurthestAgents(merged BackupRecord) BackupRecord {
	if merged.Followed == nil {
		return merged
	}

	best := slices.Clone(merged.Stores())
	for _, r := range s.Regions {
		if r.Upkeep == nil || r.Upkeep.Backups == nil {
			continue
		}

		for i, latest := range best {
			other := r.Upkeep.Backups.progressOf(latest.Store)
			isOtherAgent := other.Agent != "" && latest.Agent != "" && other.Agent != latest.Agent
			isFurther := !latest.LogUntil.IsZero() && other.LogUntil.After(latest.LogUntil)
			if isOtherAgent && isFurther && other.LogUntil.Before(s.At.Add(backupClockGrace)) {
				best[i] = other
			}
		}
	}
	merged.Followed = &best
	return merged
}
