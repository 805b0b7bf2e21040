package status

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// newestPlacement returns the newer of the replicated state's placement and followed, the one that the shard
// replicas use. Otherwise a member that is still opening its replicas would report a healthy cluster with no
// shards.
func (s *Self) newestPlacement(followed shard.Placement) shard.Placement {
	if s.opts.Placement == nil {
		return followed
	}

	stored := s.placement.get(func() shard.Placement {
		if p, err := s.opts.Placement(); err == nil {
			return p
		}
		return shard.Placement{}
	})
	if stored.Version > followed.Version {
		return stored
	}
	return followed
}

// shardsBehind returns, by member name, why a ready member cannot serve complete shard reads yet. Either it
// would query members that no longer hold the shards, or one of its own replicas is still catching up.
func (v *view) shardsBehind() map[string]string {
	behind := map[string]string{}
	for _, s := range v.shards() {
		for _, c := range s.Copies {
			if c.State == api.CopyReady && c.LagEvents != nil && *c.LagEvents > behindEvents {
				behind[c.Member] = fmt.Sprintf("its copy of shard %d is %d entries behind", s.Shard, *c.LagEvents)
			}
		}
	}
	var newest uint64
	for _, r := range v.rows {
		if r.Local != nil {
			newest = max(newest, r.Local.Placed)
		}
	}
	for i := range v.rows {
		if r := &v.rows[i]; r.Sound() && r.Local.Ready && !r.cutOff() && r.Local.Placed < newest {
			behind[r.Member.Name] = fmt.Sprintf("it has applied shard placement %d, and the newest is %d", r.Local.Placed, newest)
		}
	}
	return behind
}
