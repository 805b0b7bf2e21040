package api

// NewClusterFile names the file in a data directory that lets a member with membership.bootstrap: manual create a cluster. It is
// lost together with the data, so an empty disk never has it.
const NewClusterFile = "new-cluster"

// Identity is what keeps a member from creating a second cluster, and the other clusters that it has met.
type Identity struct {
	// Configured is the setting cluster_id; empty: it is not set.
	Configured string `json:"configured,omitempty"`
	// Declared is set if the topology file declares the member as a voter, so that it could create a cluster with an empty disk.
	Declared bool `json:"declared,omitempty"`
	// ManualBootstrap is set if membership.bootstrap is manual, so that an empty disk creates no cluster.
	ManualBootstrap bool `json:"manual_bootstrap,omitempty"`
	// JoinsOnly is set if that setting keeps the member, which has an empty disk, from creating a cluster now.
	JoinsOnly bool `json:"joins_only,omitempty"`
	// Awaited is the id of the existing cluster that a member with an empty disk waits for; empty: it knows of none.
	Awaited string `json:"awaited,omitempty"`
	// Callers has the HTTP address of the member of that cluster that has called it last, if any has.
	Callers []string `json:"callers,omitempty"`
	// Others are the members of other clusters with the same peer key that it has recently met at an address of a roster.
	Others []OtherCluster `json:"other_clusters,omitempty"`
}

// AwaitsCluster reports whether the member has an empty disk, and takes no part in creating a cluster.
func (i *Identity) AwaitsCluster() bool { return i.Awaited != "" || i.JoinsOnly }

// OtherCluster is a member of another cluster.
type OtherCluster struct {
	ClusterID string `json:"cluster_id"`
	Member    string `json:"member"`
	HTTPAddr  string `json:"http_addr,omitempty"`
	// Original is set if that cluster has the earlier claim to the address, so that this one was created by mistake.
	Original bool `json:"original,omitempty"`
}
