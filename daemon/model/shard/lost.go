package shard

import "github.com/tidaldb/tidal/daemon/base/ident"

// Loss is a running member's description of a shard that has lost all its replicas. A replica rebuilt from a
// backup must match it.
type Loss struct {
	Number    int
	Cluster   string // the cluster id
	History   string // see ident.History
	Placement Placement
	// LogAfter is the entry just before the start of the longest log among the responding members.
	LogAfter ident.EntryID
	// Lineage is empty if the cluster has never been recovered.
	Lineage Lineage
}

// Shard returns the lost shard's placement entry.
func (l Loss) Shard() Shard { return l.Placement.Shards[l.Number-1] }

// Needs returns the minimum index that a rebuilt replica must reach, so that a member can catch it up from
// the cluster's logs.
func (l Loss) Needs() uint64 { return max(l.LogAfter.Index, l.Shard().First.Index) }
