package api

import "time"

// Upkeep is the part of a member's condition that does not affect the health of the cluster yet, but will if it is left
// alone. `tidalctl doctor` compares it with the limits of the alerts.
type Upkeep struct {
	// RefusedFiles are the files with keys or certificates that have changed and cannot be used. The member continues
	// with their previous content until it restarts.
	RefusedFiles []RefusedFile `json:"refused_files,omitempty"`
	// SnapshotFailure is why the member could not make its last snapshot, of its state or of a copy of a shard; absent: it could.
	SnapshotFailure string `json:"snapshot_failure,omitempty"`
	// CertificateExpiresAt is the earliest expiry in the chain of the certificate in use; absent: the member does not use TLS.
	CertificateExpiresAt *time.Time `json:"certificate_expires_at,omitempty"`
	// CertificateValidFrom is when the certificate with that expiry became valid. It is absent for an authority that ends no later than the
	// member's own certificate, and an earlier release does not report it.
	CertificateValidFrom time.Time `json:"certificate_valid_from,omitzero"`
	// DiskBytesPerHour is how fast the free space of the disk has shrunk in up to six hours; negative: it has grown.
	// It is absent in the first hour after a start.
	DiskBytesPerHour *int64 `json:"disk_bytes_per_hour,omitempty"`
	// ScrapeAgeMS is the time since Prometheus last scraped the member; absent: it has not since the start.
	ScrapeAgeMS *int64 `json:"scrape_age_ms,omitempty"`
	// Minutes count the reads and writes that clients sent to the member in each of the last five minutes, newest first.
	// They are up to ten seconds old.
	Minutes []RequestCount `json:"minutes,omitempty"`
	// Failing are the up to eight kinds of requests that failed most often in the last minute, those with a status of 500 or more
	// first. They have no latencies.
	Failing []RequestRow `json:"failing,omitempty"`
	// Succeeded counts the requests that had no error in the same time. Neither includes the routes below /cluster.
	Succeeded uint64 `json:"succeeded,omitempty"`
	// Limits are up to ten seconds old. They are absent while the replica of the member is closed, and on members of earlier versions.
	Limits []Limit `json:"limits,omitempty"`
	// HubSource is absent unless the member is configured to copy clusters from MySQL.
	HubSource *HubSource `json:"hub_source,omitempty"`
	// EraseWithinMS is the setting replication.erase_within; absent: the member does not limit how long its log keeps a deleted user.
	EraseWithinMS int64 `json:"erase_within_ms,omitempty"`
	// OverdueErasures are the causes for which a user who was deleted more than EraseWithinMS ago may still be stored.
	OverdueErasures []ErasureHold `json:"overdue_erasures,omitempty"`
	// Feeds is absent while the replica of the member is closed, and on members of earlier versions.
	Feeds *FeedSummary `json:"feeds,omitempty"`
	// ReadMemory is absent on members of earlier versions.
	ReadMemory *ReadMemory `json:"read_memory,omitempty"`
	// Backups is absent on members of earlier versions.
	Backups *BackupRecord `json:"backups,omitempty"`
}

// ReadMemory says whether the caches of reads on a member have enough memory.
type ReadMemory struct {
	LimitBytes int64 `json:"limit_bytes"` // the setting state.columns
	// ShortMinutes counts the minutes, of the last five, in which the caches evicted or refused more than LimitBytes, or more than an
	// eighth of it in entries that take seconds to build.
	ShortMinutes int64 `json:"short_minutes"`
}

// Limit is a count in the replicated state that cannot exceed a fixed number.
type Limit struct {
	Name       string `json:"name"`
	Collection string `json:"collection,omitempty"` // that has used the most, if each has its own count
	Used       uint64 `json:"used"`
	Limit      uint64 `json:"limit"`
}

// The names of limits. The first two end with the capability applied.
const (
	LimitKeys        = "idempotency_keys"
	LimitSources     = "sources"
	LimitItemNumbers = "item_numbers"
	LimitItemAliases = "item_aliases"
	LimitCollections = "collections"
	LimitHubClusters = "hub_clusters"
)

// ErasureHold is something that delays the erasure of a deleted user.
type ErasureHold struct {
	Cause string `json:"cause"`          // one of the constants below
	Name  string `json:"name,omitempty"` // of the feed, the member or the directory
}

// Causes of an ErasureHold.
const (
	HeldByFeed     = "feed"     // the checkpoint of a change feed keeps the log
	HeldByMember   = "member"   // another member is down, quarantined or behind; only the leader reports it
	HeldByShards   = "shards"   // a copy of a shard needs the log
	HeldBySnapshot = "snapshot" // a snapshot, or a backup that follows the log, keeps the log
	HeldByRead     = "read"     // a scrub or a long read keeps files of the state
	HeldByDisk     = "disk"     // the disk has no room to rewrite files
	HeldByKept     = "kept"     // a directory from before a quarantine or a reset of a shard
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

// HubSource says how well the event hub keeps up with MySQL.
type HubSource struct {
	// OverdueMS is how long the next poll for new events has been due; absent: the member does not lead, so it does not poll.
	OverdueMS *int64 `json:"overdue_ms,omitempty"`
	Error     string `json:"error,omitempty"` // of the last attempt
}
