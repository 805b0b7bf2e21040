package api

// Identity is what keeps a member from creating a second cluster, and the other clusters that it has met.
type Identity struct {
	// Configured is the setting cluster_id; empty: it is not set.
	Configured string `json:"configured,omitempty"`
	// Declared is set if the topology file declares the member as a voter, so that it could create a cluster with an empty disk.
	Declared bool `json:"declared,omitempty"`
	// Awaited is the id of the existing cluster that a member with an empty disk waits for; empty: it knows of none.
	Awaited string `json:"awaited,omitempty"`
	// Callers has the HTTP address of the member of that cluster that has called it last, if any has.
	Callers []string `json:"callers,omitempty"`
	// Others are the members of other clusters with the same peer key that it has recently met at an address of a roster.
	Others []OtherCluster `json:"other_clusters,omitempty"`
}

// OtherCluster is a member of another cluster.
type OtherCluster struct {
	ClusterID string `json:"cluster_id"`
	Member    string `json:"member"`
	HTTPAddr  string `json:"http_addr,omitempty"`
	// Original is set if that cluster has the earlier claim to the address, so that this one was created by mistake.
	Original bool `json:"original,omitempty"`
}
