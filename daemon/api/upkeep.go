package api

import "time"

// Upkeep describes conditions on a member that do not affect the cluster's health yet, but will unless they
// are addressed. `tidalctl doctor` compares them with the alert thresholds.
type Upkeep struct {
	// RefusedFiles lists the key or certificate files that changed but could not be reloaded. The member
	// keeps using their previous contents until it restarts.
	RefusedFiles []RefusedFile `json:"refused_files,omitempty"`
	// SnapshotFailure is the error from the member's last snapshot of its state or of a shard, or empty if it
	// succeeded.
	SnapshotFailure string `json:"snapshot_failure,omitempty"`
	// CertificateExpiresAt is the earliest expiry in the active certificate chain, or nil without TLS.
	CertificateExpiresAt *time.Time `json:"certificate_expires_at,omitempty"`
	// CertificateValidFrom is when the earliest-expiring certificate became valid. It is zero if that is a CA
	// certificate which expires no later than the member's own.
	CertificateValidFrom time.Time `json:"certificate_valid_from,omitzero"`
	// DiskBytesPerHour is the rate at which free disk space has shrunk, measured over up to six hours. It is
	// negative if free space has grown, and nil for the first hour after startup.
	DiskBytesPerHour *int64 `json:"disk_bytes_per_hour,omitempty"`
	// ScrapeAgeMS is the time since Prometheus last scraped the member, or nil if there has been no scrape
	// since startup.
	ScrapeAgeMS *int64 `json:"scrape_age_ms,omitempty"`
	// Minutes counts the client reads and writes in each of the last five minutes, newest first. The counts
	// are up to ten seconds old.
	Minutes []RequestCount `json:"minutes,omitempty"`
	// Failing lists up to eight kinds of request that failed most often in the last minute, with 5xx errors
	// first. The rows omit latencies.
	Failing []RequestRow `json:"failing,omitempty"`
	// Succeeded counts the successful requests in the last minute. Like Failing, it excludes routes under
	// /cluster.
	Succeeded uint64 `json:"succeeded,omitempty"`
	// Limits reports the usage of fixed limits, and is up to ten seconds old. It is absent while the member's
	// replica is closed.
	Limits []Limit `json:"limits,omitempty"`
	// HubSource is absent unless the member is configured to copy clusters from MySQL.
	HubSource *HubSource `json:"hub_source,omitempty"`
	// EraseWithinMS is the replication.erase_within setting, or 0 if there is no limit on how long the log
	// retains a deleted user.
	EraseWithinMS int64 `json:"erase_within_ms,omitempty"`
	// OverdueErasures lists the reasons why a user who was deleted more than EraseWithinMS ago may still be
	// stored.
	OverdueErasures []ErasureHold `json:"overdue_erasures,omitempty"`
	// Feeds is absent while the member's replica is closed.
	Feeds      *FeedSummary  `json:"feeds,omitempty"`
	ReadMemory *ReadMemory   `json:"read_memory,omitempty"`
	Backups    *BackupRecord `json:"backups,omitempty"`
	// BackupPolicies is absent if the cluster has none, and while the member's replica is closed.
	BackupPolicies *BackupPolicies `json:"backup_policies,omitempty"`
	// BackupAgents lists the agents that have recently asked this member, as the leader, for leases.
	BackupAgents []BackupOffer `json:"backup_agents,omitempty"`
	// ReplacedClusters has the ids of the clusters whose data a restore has set aside on this member's host.
	ReplacedClusters []string `json:"replaced_clusters,omitempty"`
}

// ReadMemory reports whether a member's read caches have enough memory.
type ReadMemory struct {
	LimitBytes int64 `json:"limit_bytes"` // the state.columns setting
	// ShortMinutes is how many of the last five minutes the caches spent thrashing. A minute counts if they
	// evicted or rejected more than LimitBytes, or more than an eighth of that in entries that take seconds
	// to rebuild.
	ShortMinutes int64 `json:"short_minutes"`
}

// Limit is a count in the replicated state that cannot exceed a fixed number.
type Limit struct {
	Name       string `json:"name"`
	Collection string `json:"collection,omitempty"` // for per-collection limits, the collection with the highest usage
	Used       uint64 `json:"used"`
	Limit      uint64 `json:"limit"`
}

// Limit names.
const (
	LimitItemNumbers = "item_numbers"
	LimitItemAliases = "item_aliases"
	LimitCollections = "collections"
	LimitHubClusters = "hub_clusters"
)

// ErasureHold is something that delays the erasure of a deleted user.
type ErasureHold struct {
	Cause string `json:"cause"`          // one of the constants below
	Name  string `json:"name,omitempty"` // the feed, member or directory responsible
}

// Causes of an ErasureHold.
const (
	HeldByFeed     = "feed"     // a change feed's checkpoint retains the log
	HeldByMember   = "member"   // another member is down, quarantined or behind; only the leader reports it
	HeldByShards   = "shards"   // a shard replica still needs the log
	HeldBySnapshot = "snapshot" // a snapshot or a backup follower retains the log
	HeldByRead     = "read"     // a scrub or a long read pins state files
	HeldByDisk     = "disk"     // there is not enough disk space to rewrite files
	HeldByKept     = "kept"     // a directory was retained after a quarantine, a restore or a shard reset
	HeldByBacklog  = "backlog"  // the cause has ended, and the erasure has not finished yet
)

// RequestCount counts the requests of one minute.
type RequestCount struct {
	Requests uint64 `json:"requests"`
	Failed   uint64 `json:"failed"` // through no fault of the client
}

// RefusedFile is a changed file that a member cannot use.
type RefusedFile struct {
	What   string `json:"what"`   // api_keys, peer_keys or tls
	Detail string `json:"detail"` // the path and the cause
}

// HubSource reports how well the event hub is keeping up with MySQL.
type HubSource struct {
	// OverdueMS is how long the next poll has been overdue. It is nil on followers, because only the leader
	// polls.
	OverdueMS *int64 `json:"overdue_ms,omitempty"`
	Error     string `json:"error,omitempty"` // error from the last attempt
}

// ReplacedClusters returns the ids of the clusters whose data a restore has set aside on any member's host.
func (s Status) ReplacedClusters() (ids []string) {
	for _, r := range s.Regions {
		if r.Upkeep != nil {
			ids = append(ids, r.Upkeep.ReplacedClusters...)
		}
	}
	return ids
}
