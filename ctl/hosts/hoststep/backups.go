package hoststep

import "github.com/tidaldb/tidal/daemon/api"

// Backups is the step that makes a host's backup agent ready to serve a store. It takes a StoreRequest, and responds
// with a StoreReport.
const Backups = "backups"

// StoreRequest is the input of the step Backups.
type StoreRequest struct {
	// ClusterID is the cluster that is to save its backups in the store.
	ClusterID string `json:"cluster_id,omitempty"`
	// Dir is the directory to create and give to the agent's user, or empty for a bucket.
	Dir string `json:"dir,omitempty"`
	// Former is where the cluster's last backup went, which shows whether a file system is missing.
	Former api.BackupDirectory `json:"former,omitzero"`
	// TakesOver accepts a directory that has another cluster's backups.
	TakesOver bool `json:"takes_over,omitempty"`
	// OnlyIfEmpty leaves a directory alone if it has any backup.
	OnlyIfEmpty bool `json:"only_if_empty,omitempty"`
	DryRun      bool `json:"dry_run,omitempty"`
}

// StoreReport is what the step Backups has found at StoreRequest.Dir.
type StoreReport struct {
	Exists     bool `json:"exists,omitempty"`
	HasBackups bool `json:"has_backups,omitempty"`
	// Refusal says why the directory is unsuitable. The step has then changed nothing.
	Refusal  string   `json:"refusal,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}
