package opstest

import (
	"context"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// A Member has no data directory: what needs one is refused.

// Reseed implements ops.Member.
func (m *Member) Reseed(ident.MemberID) error { return member.ErrNotInitialized }

// ClearKept implements ops.Member.
func (m *Member) ClearKept() ([]datadir.Kept, error) { return nil, member.ErrNotInitialized }

// Check implements ops.Member.
func (m *Member) Check(context.Context, ident.MemberID) (uint64, error) {
	return 0, member.ErrNotInitialized
}

// Verdict implements ops.Member.
func (m *Member) Verdict(ident.MemberID) (integrity.Status, bool) { return integrity.Status{}, false }

// Extent implements ops.Member.
func (m *Member) Extent() (recovery.Extent, error) {
	return recovery.Extent{}, member.ErrNotInitialized
}

// Tombstones implements ops.Member.
func (m *Member) Tombstones() (entity.Salt, entity.Erasures, error) {
	return entity.Salt{}, nil, member.ErrNotInitialized
}

// LogTail implements ops.Member.
func (m *Member) LogTail(uint64) (inspect.Tail, error) {
	return inspect.Tail{}, member.ErrNotInitialized
}

// Recover implements ops.Member.
func (m *Member) Recover(context.Context, recovery.Plan) (recovery.Result, error) {
	return recovery.Result{}, member.ErrNotInitialized
}

// Stage implements data.Member.
func (m *Member) Stage(uint64) (*snapshot.Lease, error) { return nil, member.ErrNotInitialized }

// Staged implements data.Member.
func (m *Member) Staged(snapshot.ID) (*snapshot.Lease, error) { return nil, snapshot.ErrGone }

// ProbeVoters implements ops.Member. Every voter stores the entry.
func (m *Member) ProbeVoters(context.Context, ...string) ([]string, error) { return nil, nil }
