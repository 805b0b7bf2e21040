package api

// NewClusterFile names the file in a data directory that lets a member with membership.bootstrap: manual create a cluster. It is
// lost together with the data, so an empty disk never has it.
const NewClusterFile = "new-cluster"

// Identity describes the safeguards that stop a member from creating a second cluster, and any other clusters
// that it has encountered.
type Identity struct {
	// Configured is the value of the cluster_id setting, if set.
	Configured string `json:"configured,omitempty"`
	// Declared is set if the topology file declares the member as a voter, so that it could create a cluster with an empty disk.
	Declared bool `json:"declared,omitempty"`
	// ManualBootstrap is set if an empty disk creates no cluster, because membership.bootstrap is manual or there is a Marker.
	ManualBootstrap bool `json:"manual_bootstrap,omitempty"`
	// Marker is the name of the Kubernetes ConfigMap which shows that the cluster has been created, if there is one.
	Marker string `json:"marker,omitempty"`
	// AwaitsMarker is set if the member is looking for such a ConfigMap, and has not seen it yet.
	AwaitsMarker bool `json:"awaits_marker,omitempty"`
	// JoinsOnly is set if ManualBootstrap keeps the member, which has an empty disk, from creating a cluster now.
	JoinsOnly bool `json:"joins_only,omitempty"`
	// Awaited is the id of the existing cluster that a member with an empty disk is waiting for, if any.
	Awaited string `json:"awaited,omitempty"`
	// Callers holds the HTTP address of the awaited cluster's member that last contacted this one, if any.
	Callers []string `json:"callers,omitempty"`
	// Others lists the members of other clusters that share the peer key and were recently found at a roster
	// address.
	Others []OtherCluster `json:"other_clusters,omitempty"`
	// Restorer is the member that restores a backup for a new cluster, and RestoreStage is this member's part in that.
	// Both are empty once this member has its data.
	Restorer     string `json:"restorer,omitempty"`
	RestoreStage string `json:"restore_stage,omitempty"`
	// RestoreID is the id of the "tidalctl hosts restore" that has emptied the member's disk, while that has no data.
	RestoreID string `json:"restore_id,omitempty"`
}

// Values of Identity.RestoreStage.
const (
	RestoreWaiting  = "waiting"  // for the other voters to respond, or for the restorer to finish
	RestoreLoading  = "loading"  // this member is the restorer, and is reading the backup
	RestoreFetching = "fetching" // the restored data is coming from another member
	RestoreStalled  = "stalled"  // no member that has the restored data responds
)

// AwaitsCluster reports whether the member has an empty disk and will only join a cluster, not bootstrap one.
func (i *Identity) AwaitsCluster() bool { return i.Awaited != "" || i.JoinsOnly }

// OtherCluster is a member of another cluster.
type OtherCluster struct {
	ClusterID string `json:"cluster_id"`
	Member    string `json:"member"`
	HTTPAddr  string `json:"http_addr,omitempty"`
	// Original is set if the other cluster used the address first, which means that this cluster was created
	// by mistake.
	Original bool `json:"original,omitempty"`
}

// These name the files with which an operator prepares an empty data directory for a restore.
const (
	// StagedBackupDir is a backup store inside the data directory. The member that finds it creates a new cluster from it,
	// and then removes it. It appears by a rename, so it is either complete or absent.
	StagedBackupDir = "restore"
	// StagedTargetFile, in StagedBackupDir, holds the TARGET of STORE@TARGET.
	StagedTargetFile = "target"
	// RestoreIDFile holds the id of the "tidalctl hosts restore" that has emptied the data directory. Members only report it.
	RestoreIDFile = "restore-id"
)
