package shard

import "github.com/tidaldb/tidal/daemon/ident"

// Loss is what a running member knows of a shard without copies. A copy that is made from a backup must fit it.
type Loss struct {
	Number    int
	Cluster   string // the id
	History   string // see ident.History
	Placement Placement
	// LogAfter is the entry after which the longest log of the members that respond begins.
	LogAfter ident.EntryID
}

// Shard returns the shard that is lost.
func (l Loss) Shard() Shard { return l.Placement.Shards[l.Number-1] }

// Needs returns the lowest index at which a member can continue a copy from the logs of the cluster.
func (l Loss) Needs() uint64 { return max(l.LogAfter.Index, l.Shard().First.Index) }
