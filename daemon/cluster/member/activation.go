package member

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/apply"
)

// activationPoll is how often a waiting request checks whether the capabilities are active.
const activationPoll = 5 * time.Millisecond

// defaultQuorumTimeout is the default of Options.QuorumTimeout.
const defaultQuorumTimeout = 3 * time.Second

// errActivating rejects a request that timed out waiting for capabilities.
var errActivating = api.NewError(api.CodeNotReady, "the cluster has not activated its capabilities yet; try again in a moment, or see /readyz for the reason")

// activation tracks whether the eager capabilities that all members support are active in the log. Until they
// are, the member is not ready and delays writes. Otherwise early items would not be searchable, and early
// signals would be missing from their users' histories. Until ident.Baseline is active, the member also delays reads. That concerns
// a new cluster, and data directories and backups of releases before the last one.
//
// Capabilities are activated by a log entry rather than in the genesis record, so that older binaries start
// from the same state and a restored backup needs no special handling.
type activation struct {
	local *Local
	book  *AddressBook

	// These stay set until restart, so that a request only pays for one atomic load.
	done        atomic.Bool
	hasBaseline atomic.Bool
}

// active returns the capabilities in the replica's state. It returns false if the replica is closed or
// has failed, which the replica reports itself.
func (a *activation) active() (ident.Capabilities, bool) {
	r, err := a.local.Replica()
	if err != nil {
		return 0, false
	}
	view := r.View()
	active, err := apply.Features(view)
	return active, errors.Join(err, view.Close()) == nil
}

// Upgrade returns the active capabilities, and this binary's capabilities that are waiting for other members
// or an operator. It returns nil while the replica is closed.
func (m *Member) Upgrade() *api.Upgrade {
	active, ok := m.activation.active()
	if !ok {
		return nil
	}
	waiting := ident.Eager&^active | m.Roster().Held(active)
	return &api.Upgrade{Active: (active | ident.CapBase).Names(), Waiting: append([]string{}, waiting.Names()...)}
}

// pending reports whether capabilities are about to be activated. It is false while the replica is closed.
func (a *activation) pending() bool {
	if a.done.Load() {
		return false
	}
	active, ok := a.active()
	if !ok {
		return false
	}

	if roster, _ := a.book.appliedRoster(); roster.Due(ident.Eager, active) != 0 {
		return true
	}
	a.done.Store(true)
	return false
}

// lacksBaseline reports whether the state lacks some of ident.Baseline. It is false while the replica is closed.
func (a *activation) lacksBaseline() bool {
	if a.hasBaseline.Load() {
		return false
	}
	active, ok := a.active()
	if !ok {
		return false
	}

	if !active.Has(ident.Baseline) {
		return true
	}
	a.hasBaseline.Store(true)
	return false
}

// isBlocked reports whether leader will not activate ident.Baseline, because it runs the last release and is still holding
// the upgrade to that release.
func (a *activation) isBlocked(leader ident.MemberID) bool {
	m, ok := a.book.Roster().Member(leader)
	holdsOlderUpgrade := ok && m.Capabilities.Has(ident.CapHold) && !m.Capabilities.Has(ident.Supported)
	return holdsOlderUpgrade && a.lacksBaseline()
}

// AwaitCapabilities blocks until the eager capabilities that all members support are active. It only has to
// wait just after bootstrap or at the end of an upgrade. It returns a not_ready error if limit elapses or ctx
// is cancelled.
func (m *Member) AwaitCapabilities(ctx context.Context, limit time.Duration) error {
	return waitWhile(ctx, limit, m.activation.pending)
}

// AwaitBaseline is like AwaitCapabilities, but only waits for ident.Baseline. It never delays a member whose data
// was written by the last release, so that member still serves reads without a quorum.
func (m *Member) AwaitBaseline(ctx context.Context, limit time.Duration) error {
	return waitWhile(ctx, limit, m.activation.lacksBaseline)
}

// waitWhile polls until pending returns false. It returns errActivating if limit elapses or ctx is cancelled.
func waitWhile(ctx context.Context, limit time.Duration, pending func() bool) error {
	if !pending() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for pending() {
		if !beat.Sleep(ctx, activationPoll) {
			return errActivating
		}
	}
	return nil
}
