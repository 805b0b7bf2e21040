package api

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Limits on a cluster's backup policies.
const (
	// MaxBackupPolicies bounds all policies. The oldest disabled one makes room for a new one.
	MaxBackupPolicies = 64
	// MaxBackupRecipients bounds the recipients of one store.
	MaxBackupRecipients = 100
)

// The values of BackupPolicy.SetBy, in ascending order of authority.
const (
	// SetBySave means that a backup command has only recorded the store's recipients. With SetsRetention, such a change can
	// also lengthen the retention.
	SetBySave = "save"
	// SetByAgent means that the policy comes from an agent's flags, and follows them when they change.
	SetByAgent = "agent"
	// SetByOperator means that the policy was enabled or disabled by command, which overrides any agent's flags.
	SetByOperator = "operator"
)

// BackupPolicy says how the cluster is backed up to one store. It is replicated, and has no credentials.
type BackupPolicy struct {
	// Store is an absolute path or an s3:// URL.
	Store   string `json:"store"`
	Enabled bool   `json:"enabled"`
	// Recipients are the age public keys that every backup in the store is encrypted for.
	Recipients []string `json:"recipients,omitempty"`

	// EveryMS is the interval between full backups, or 0 if none are scheduled. They are due at the multiples of that
	// interval after AtMS, which is a Unix time in the first week of 1970.
	EveryMS int64 `json:"every_ms,omitempty"`
	AtMS    int64 `json:"at_ms,omitempty"`
	// Follow turns on continuous backup of the log.
	Follow bool `json:"follow,omitempty"`
	// Keep and KeepWithinMS are the retention, as for "backup prune". If both are 0, nothing is pruned.
	Keep         int   `json:"keep,omitempty"`
	KeepWithinMS int64 `json:"keep_within_ms,omitempty"`

	// TakesOver lets the next backup take the store over from another cluster.
	TakesOver bool `json:"takes_over,omitempty"`
	// Host is the agent on whose host a directory is created if it has no store. It is empty until one has done so.
	Host string `json:"host,omitempty"`

	SetBy string `json:"set_by"`
	// Declarer is the agent whose flags the policy comes from, with SetByAgent.
	Declarer string `json:"declarer,omitempty"`

	// The leader sets the remaining fields, except that an operator's change can keep the ClusterID, or put back an
	// earlier DirectoryID.

	// Version increases whenever the policy is set. An operator's change must name the version that it replaces.
	Version uint64    `json:"version,omitempty"`
	SetAt   time.Time `json:"set_at,omitzero"`
	// RetentionVersion and RetentionSetAt identify the change that chose the retention. They are zero for a default.
	RetentionVersion uint64    `json:"retention_version,omitempty"`
	RetentionSetAt   time.Time `json:"retention_set_at,omitzero"`
	// ClusterID is the cluster that the policy is meant for. In a cluster that inherits it from a backup, it is paused.
	ClusterID string `json:"cluster_id,omitempty"`
	// DirectoryID tells a directory store from others that have the same path on other hosts.
	DirectoryID string `json:"directory_id,omitempty"`
}

// HasSameRetention reports whether p and other keep the same backups.
func (p BackupPolicy) HasSameRetention(other BackupPolicy) bool {
	return p.Keep == other.Keep && p.KeepWithinMS == other.KeepWithinMS
}

// KeepingAlso returns p with the shortest retention that also keeps every backup that other keeps.
func (p BackupPolicy) KeepingAlso(other BackupPolicy) BackupPolicy {
	var keepsEverything BackupPolicy
	if p.HasSameRetention(keepsEverything) || other.HasSameRetention(keepsEverything) {
		p.Keep = 0
		p.KeepWithinMS = 0
		return p
	}

	p.Keep = max(p.Keep, other.Keep)
	p.KeepWithinMS = max(p.KeepWithinMS, other.KeepWithinMS)
	return p
}

// IsDirectory reports whether the store is a directory rather than a bucket.
func (p BackupPolicy) IsDirectory() bool { return !strings.Contains(p.Store, "://") }

// BackupPolicyChange is the body of PUT /cluster/backups/policy.
type BackupPolicyChange struct {
	BackupPolicy
	// NoEncryption removes the store's recipients. Without it, a change that names none keeps them.
	NoEncryption bool `json:"no_encryption,omitempty"`
	// SetsRetention says that the retention was chosen, even if it is the current or the default one. It then replaces a
	// later one that only the store has a record of.
	SetsRetention bool `json:"sets_retention,omitempty"`
}

// IsByOperator reports whether the change replaces the policy whoever has set that. Naming a version lets an operator
// put back a policy that somebody else had set.
func (c BackupPolicyChange) IsByOperator() bool { return c.SetBy == SetByOperator || c.Version != 0 }

// BackupPolicies holds a cluster's policies, ordered by store.
type BackupPolicies struct {
	// Revision increases with every change.
	Revision uint64         `json:"revision"`
	Stores   []BackupPolicy `json:"stores"`
}

// Find returns the policy for a store, or false if it has none.
func (all BackupPolicies) Find(store string) (BackupPolicy, bool) {
	i := slices.IndexFunc(all.Stores, func(p BackupPolicy) bool { return p.Store == store })
	if i < 0 {
		return BackupPolicy{}, false
	}
	return all.Stores[i], true
}

// BackupStore is an enabled policy, together with what its agent has last reported.
type BackupStore struct {
	Policy BackupPolicy `json:"policy"`
	// Paused is set in a restored cluster until it resumes the backups of the one that it has replaced.
	Paused bool `json:"paused,omitempty"`
	// Progress is zero until an agent has served the store.
	Progress FollowedStore `json:"progress,omitzero"`
}

// With returns the enabled policies, with their progress in record. cluster is the id of the cluster that has them.
func (all BackupPolicies) With(record BackupRecord, cluster string) (stores []BackupStore) {
	for _, p := range all.Stores {
		if p.Enabled {
			stores = append(stores, BackupStore{Policy: p, Paused: p.ClusterID != cluster, Progress: record.progressOf(p.Store)})
		}
	}
	return stores
}

// ServedBy returns the agent that is serving the store at time now, or "" if none has reported lately.
func (s BackupStore) ServedBy(now time.Time) string {
	if s.Paused || now.Sub(s.Progress.At) > BackupLogLimit {
		return ""
	}
	return s.Progress.Agent
}

// IsSilent reports whether a minute has passed without an agent's report, since the last one or since the policy was set.
func (s BackupStore) IsSilent(now time.Time) bool {
	return now.Sub(s.Progress.At) > BackupLogLimit && now.Sub(s.Policy.SetAt) > BackupLogLimit
}

// RecoveryPoint returns the latest time that can be restored from the store, or the zero time if none is known.
func (s BackupStore) RecoveryPoint() time.Time {
	if s.Progress.SavedAt.After(s.Progress.LogUntil) {
		return s.Progress.SavedAt
	}
	return s.Progress.LogUntil
}

// AwaitsSave reports whether an operator has set the policy, and no backup has been saved since.
func (s BackupStore) AwaitsSave() bool {
	return s.Policy.SetBy == SetByOperator && s.Progress.SavedVersion < s.Policy.Version
}

// FullDue returns when the next full backup becomes overdue, or the zero time if none is expected.
func (s BackupStore) FullDue() time.Time {
	if s.Paused || s.Policy.EveryMS == 0 {
		return time.Time{}
	}

	period := time.Duration(s.Policy.EveryMS) * time.Millisecond
	return cmp.Or(s.Progress.SavedAt, s.Policy.SetAt).Add(period + backupJobGrace)
}

// LogDue returns when the archived log becomes too stale, or the zero time if the log is not followed.
func (s BackupStore) LogDue() time.Time {
	if s.Paused || !s.Policy.Follow {
		return time.Time{}
	}

	since := cmp.Or(s.Progress.LogUntil, s.Policy.SetAt)
	if savesFirstBackup := s.Progress.LogUntil.IsZero() && s.Progress.Failure == ""; savesFirstBackup && s.Progress.At.After(since) {
		since = s.Progress.At
	}
	return since.Add(BackupLogLimit)
}

// BackupPolicies returns the newest policies that a responding member has.
func (s Status) BackupPolicies() (newest BackupPolicies) {
	for _, r := range s.Regions {
		if r.Upkeep != nil && r.Upkeep.BackupPolicies != nil && r.Upkeep.BackupPolicies.Revision > newest.Revision {
			newest = *r.Upkeep.BackupPolicies
		}
	}
	return newest
}

// BackupStores returns the stores that the cluster is backed up to by policy.
func (s Status) BackupStores() []BackupStore {
	record, _ := s.BackupRecord()
	return s.BackupPolicies().With(record, s.ClusterID)
}

// BackupAgents returns the agents that have recently asked for leases.
func (s Status) BackupAgents() (offers []BackupOffer) {
	for _, r := range s.Regions {
		if r.Upkeep != nil {
			offers = append(offers, r.Upkeep.BackupAgents...)
		}
	}
	return offers
}

// BackupOffer is the body of POST /cluster/backups/leases. With it, an agent asks for the leases on the stores that it
// can serve, and gives up all others.
type BackupOffer struct {
	// Agent is the agent's name, which is usually that of its host's member.
	Agent string `json:"agent"`
	// Instance tells processes with the same name apart.
	Instance string       `json:"instance"`
	Stores   []StoreOffer `json:"stores,omitempty"`
}

// StoreOffer is what an agent has found at one store.
type StoreOffer struct {
	Store string `json:"store"`
	// Version is the policy version that the agent has checked.
	Version uint64 `json:"version"`
	// Failure says why the agent cannot serve the store. It is empty if it can.
	Failure string `json:"failure,omitempty"`
	// AwaitsSecret is set along with Failure if the agent's Kubernetes Secret has not reached its pod.
	AwaitsSecret bool `json:"awaits_secret,omitempty"`
	// Owner is set along with Failure if the store belongs to another cluster, and is that cluster's id.
	Owner string `json:"owner,omitempty"`
	// Ahead is set if the store has writes that the cluster has lost. It stays set while the agent retries without a Failure.
	Ahead bool `json:"ahead,omitempty"`
	// Empty is set for a directory without backups. An agent that sees the existing store is preferred.
	Empty bool `json:"empty,omitempty"`
	// Serving is set if the agent holds the lease. That is how a new leader learns of it.
	Serving bool `json:"serving,omitempty"`
}

// BackupLeases is the response to a BackupOffer.
type BackupLeases struct {
	ClusterID string        `json:"cluster_id"`
	Stores    []BackupStore `json:"stores"`
	// Granted lists the stores that the agent is to serve.
	Granted []string `json:"granted"`
}

// BackupOfferEvery is how often an agent repeats its BackupOffer.
const BackupOfferEvery = 3 * time.Second
