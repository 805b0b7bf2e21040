package member

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/replica"
)

const (
	// foundersWait is how long a new cluster waits, once it has a leader, for all founding members to report
	// their capabilities. After that it starts serving as if the missing members lacked them.
	foundersWait = 10 * time.Second
	// activationPoll is how often a waiting write checks whether the capabilities are active.
	activationPoll = 5 * time.Millisecond
)

// errActivating rejects a write that timed out waiting for the initial capabilities.
var errActivating = api.NewError(api.CodeNotReady, "the cluster has not activated its capabilities yet; try again in a moment")

// activation tracks whether the eager capabilities that all members support are active in the log. Until they
// are, the member is not ready and delays writes. Otherwise early items would not be searchable, and early
// signals would be missing from their users' histories.
//
// Capabilities are activated by a log entry rather than in the genesis record, so that older binaries start
// from the same state and a restored backup needs no special handling.
type activation struct {
	local *Local
	book  *AddressBook
	now   func() time.Time

	done  atomic.Bool               // stays set until restart, so that writes only pay for one atomic load
	since atomic.Pointer[time.Time] // when this member started waiting with a known leader
}

// active returns the open replica and its active capabilities. It returns false if the replica is closed or
// has failed, which the replica reports itself.
func (a *activation) active() (*replica.Replica, ident.Capabilities, bool) {
	r, err := a.local.Replica()
	if err != nil {
		return nil, 0, false
	}
	view := r.View()
	active, err := apply.Features(view)
	return r, active, errors.Join(err, view.Close()) == nil
}

// Upgrade returns the active capabilities, and this binary's capabilities that are waiting for other members
// or an operator. It returns nil while the replica is closed.
func (m *Member) Upgrade() *api.Upgrade {
	_, active, ok := m.activation.active()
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
	r, active, ok := a.active()
	if !ok {
		return false
	}
	var waited time.Duration
	if now := a.now(); r.Status().Leader != 0 {
		a.since.CompareAndSwap(nil, &now)
		waited = now.Sub(*a.since.Load())
	}
	if roster, _ := a.book.appliedRoster(); awaited(roster, active, waited) != 0 {
		return true
	}
	a.done.Store(true)
	return false
}

// awaited returns the eager capabilities that a member should still wait for, given the active ones and how
// long it has waited.
func awaited(r membership.Roster, active ident.Capabilities, waited time.Duration) ident.Capabilities {
	certain, possible := r.Common(ident.Eager &^ active &^ r.Held(active))
	if waited < foundersWait {
		return possible
	}
	return certain
}

// AwaitCapabilities blocks until the eager capabilities that all members support are active. It only has to
// wait just after bootstrap or at the end of an upgrade. It returns a not_ready error if limit elapses or ctx
// is cancelled.
func (m *Member) AwaitCapabilities(ctx context.Context, limit time.Duration) error {
	if !m.activation.pending() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for m.activation.pending() {
		if !beat.Sleep(ctx, activationPoll) {
			return errActivating
		}
	}
	return nil
}
