package opstest

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// PlaceShards writes a placement of count shards to the log, so that sharded collections can be created. No
// member holds replicas of them.
func (m *Member) PlaceShards(t testing.TB, count int) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	p := shard.New(count, []ident.MemberID{m.mu.status.ID}, 1)
	if _, err := m.append(m.mu.role.Term, command.EncodePlacement(p.Encode())); err != nil {
		t.Fatalf("place %d shards: %v", count, err)
	}
}
