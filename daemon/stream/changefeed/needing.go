package changefeed

import (
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Needing returns the names of the feeds whose checkpoints prevent the log entry at index from being
// compacted.
func (c *Cache) Needing(replica Replica, cluster ident.ClusterID, index uint64) (names []string, err error) {
	log, err := c.logOf(replica, cluster)
	if err != nil {
		return nil, err
	}
	defer closing.Into(&err, log.view)

	all, err := c.stored(log.view)
	for _, f := range all {
		p, err := change.ParsePosition(f.Checkpoint.After)
		if err == nil && log.expired(f, p) == nil && p.Next() <= index {
			names = append(names, f.Name)
		}
	}
	return names, err
}
