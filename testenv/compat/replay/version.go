package replay

import (
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

func bootstrap(b *state.Batch, r membership.Roster) error { return apply.Bootstrap(b, r) }

func shardSchemas(view *state.View) (apply.Schemas, error) { return apply.LoadShardSchemas(view) }

func lowerNewerLimits(m *apply.Machine) { m.MaxClusters, m.MaxSources = maxClusters, maxSources }
