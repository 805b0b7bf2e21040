package api

import "time"

// Snapshot is the state of a member at one index, in files that do not change.
type Snapshot struct {
	ID        string         `json:"id"` // 32 hex digits; equal ids mean equal files
	ClusterID string         `json:"cluster_id"`
	Member    string         `json:"member"`
	Version   string         `json:"version"` // of the member
	Term      uint64         `json:"term"`
	Index     uint64         `json:"index"` // everything up to it is in the files
	Bytes     int64          `json:"bytes"`
	Files     []SnapshotFile `json:"files"`

	// History has hex digits that name the log to which Index belongs. A recovery and a restore each begin another one. Members of
	// version 0.1.0 leave it out, and the two times too.
	History string `json:"history,omitempty"`
	// Stamp is the time of the last entry, by the cluster's clock. No write in the files is later.
	Stamp time.Time `json:"stamp,omitzero"`
	// StampInDoubt says that the leader could not confirm that time with the clocks of a majority.
	StampInDoubt bool `json:"stamp_in_doubt,omitempty"`
	// Until is a time of that clock: every write that was acknowledged before it is in the files.
	Until time.Time `json:"until,omitzero"`
	// ShardsBegan is the index of the last entry that created or reset a shard. Only a snapshot of the log has it.
	ShardsBegan uint64 `json:"shards_began,omitempty"`
	// Capabilities lists the active capabilities, which a member needs to run the data. Releases up to 0.8.0 leave it out.
	Capabilities []string `json:"capabilities,omitempty"`
}

// SnapshotFile is one file of a snapshot.
type SnapshotFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	Sum   string `json:"blake3"` // 64 hex digits
}

// HistoryKey returns the digits of a Snapshot.History that distinguish it from other histories. A history that began
// with a recovery starts with its cluster's id, as the original one does, and ends with a random number.
func HistoryKey(history string) string {
	const clusterIDDigits, randomDigits = 32, 16

	if len(history) < clusterIDDigits+randomDigits {
		return history
	}
	return history[len(history)-randomDigits:]
}

// ShortHistory abbreviates a Snapshot.History for messages and restore targets.
func ShortHistory(history string) string {
	const digits = 8

	key := HistoryKey(history)
	return key[:min(len(key), digits)]
}
