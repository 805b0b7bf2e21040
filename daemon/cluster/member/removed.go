package member

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// ErrRemoved refuses a request to a member that no longer belongs to its cluster.
var ErrRemoved = api.NewError(api.CodeNotReady, "this member was removed from its cluster")

// removal is the removal of this member from its cluster, of which it was notified.
//
//	a notice, or the refusal of a peer → stored on the disk → carried out by Member.carryOutRemoval
type removal struct {
	dir     *datadir.Dir
	now     func() time.Time
	journal *journal.Journal
	poke    func() // has it carried out soon

	mu struct {
		sync.Mutex
		stored    *datadir.Removed // nil: this member belongs to its cluster
		refusedBy *peer.Refusal    // says that it does not, and was not looked at yet; nil: none
	}
}

// gone returns the stored removal; nil: this member was not removed.
func (r *removal) gone() *datadir.Removed {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.stored
}

func (r *removal) set(stored *datadir.Removed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.stored = stored
}

// load reads whether this member was removed before this start. A member that expired starts over.
func (r *removal) load() (removed bool, err error) {
	stored, ok, err := r.dir.Removed()
	switch {
	case err != nil:
		return false, fmt.Errorf("read whether this member was removed: %w", err)
	case ok && stored.Expired:
		return false, r.dir.StartOver()
	case ok:
		r.set(&stored)
	}
	return ok, nil
}

// store makes durable that this member was removed, and has that carried out.
func (r *removal) store(x datadir.Removed) error {
	if r.gone() != nil {
		return nil
	}
	x.At = r.now().UnixMilli()
	if err := r.dir.SetRemoved(x); err != nil {
		return fmt.Errorf("store the removal: %w", err)
	}
	r.set(&x)
	r.journal.Add(journal.Removed{ID: x.ID, Expired: x.Expired})
	r.poke()
	return nil
}

// heed keeps a refusal by a peer that says that this member was removed, until takeRefusal.
func (r *removal) heed(x *peer.Refusal) {
	if x == nil || x.Reason != peer.ReasonRemoved && x.Reason != peer.ReasonExpired {
		return
	}
	r.mu.Lock()
	r.mu.refusedBy = x
	r.mu.Unlock()
	r.poke()
}

func (r *removal) takeRefusal() *peer.Refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.mu.refusedBy
	r.mu.refusedBy = nil
	return x
}

// findRemoval reports whether this member was removed before this start: then it opens nothing.
func (m *Member) findRemoval() (bool, error) {
	removed, err := m.removal.load()
	if removed {
		m.Local.end(PhaseRemoved)
		m.opts.OnRemoved()
	}
	return removed, err
}

// carryOutRemoval ends the participation of a removed member: it closes the replica, so that it never campaigns
// again, and the connections to all peers. A member that expired joins its cluster again, under a new id.
func (m *Member) carryOutRemoval() {
	if refusal := m.removal.takeRefusal(); refusal != nil {
		if err := m.removal.store(datadir.Removed{
			ID: m.opts.Dir.Member().ID, RosterVersion: m.Roster().Version, Expired: refusal.Reason == peer.ReasonExpired,
		}); err != nil {
			m.log.Error("removal not stored", slog.Any("err", err))
		}
	}
	gone := m.removal.gone()
	if gone == nil {
		return
	}
	k, ended := m.Local.end(PhaseRemoved)
	if !ended {
		return
	}
	if !gone.Expired {
		m.opts.OnRemoved()
	}
	m.seeker.Found()
	m.connect()
	if k != nil {
		if err := k.Close(); err != nil {
			m.log.Warn("replica not closed cleanly", slog.Any("err", err))
		}
	}
	if !gone.Expired {
		return
	}
	if err := m.opts.Dir.StartOver(); err != nil {
		m.log.Error("joining again after the removal failed", slog.Any("err", err))
		if m.opts.OnFatal != nil { // the directory refuses all writes until it is opened again
			m.opts.OnFatal(fmt.Errorf("join again after the removal: %w", err))
		}
		return
	}
	m.AddressBook.forget()
	m.handler.gate.Close()
	if m.Local.begin(PhaseWaiting) {
		m.removal.set(nil)
		m.seeker.Again(m.life)
	}
}
