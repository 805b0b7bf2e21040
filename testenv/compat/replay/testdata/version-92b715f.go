package replay

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/state"
)

func bootstrap(b *state.Batch, r membership.Roster) error {
	b.Set(entity.RosterKey(), r.Encode())
	c := entity.DefaultCollection()
	b.Set(entity.CollectionKey(c.Name), c.Encode())
	return nil
}

func lowerNewerLimits(*apply.Machine) {}

// shards replaces shards.go, because this release has none.
type shards struct{}

func (*shards) follow(*player, *pb.Entry) error { return nil }
