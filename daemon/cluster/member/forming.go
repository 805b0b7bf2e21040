package member

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const formingReason = "the backup is restored, and the cluster starts once a majority of the voters has fetched the data"

var errForming = api.NewError(api.CodeNotReady, formingReason)

// isForming reports whether a replica has the data of a restore, and has not seen a leader of the new cluster yet. Every
// leader's term is above that of the first entry.
func isForming(s replica.Status) bool {
	isRestored := s.Applied > bootstrap.FirstEntry.Index
	return isRestored && s.AppliedTerm == bootstrap.FirstEntry.Term && s.Leader == 0
}

// CheckFormed returns a not_ready error while a restored cluster is forming. Raft holds back all other writes until then,
// but not those that need no leader.
func (m *Member) CheckFormed() error {
	if r := m.Participating(); r != nil && isForming(r.Status()) {
		return errForming
	}
	return nil
}

// prefetchCopy fetches a restored shard, before this member has a roster in which to look up the source.
func (m *Member) prefetchCopy(ctx context.Context, from lifecycle.Source, number int) error {
	fetch := func(ctx context.Context, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
		r.Hello = m.handler.SelfHello()
		return m.net.FetchSnapshot(ctx, from.Addr, r)
	}
	return m.copies.Prefetch(ctx, number, snapshot.PeerSource(fetch))
}
