package copies

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// An orchestrator such as Kubernetes moves on to replace the next disk as soon as a member is ready, and
// checks nothing else. A member therefore stays unready while its disk is the reason why a shard is
// under-replicated.

// settledName is an empty marker file next to the copies. It records that this disk has finished replacing a
// lost one, so that a restart does not wait for later losses on other members to be repaired.
const settledName = "settled"

// newcomer is the state of a disk that may be replacing a lost one.
type newcomer struct {
	expected atomic.Bool            // the replicated state has shards
	waits    atomic.Pointer[string] // why the disk is not settled; nil if it is, or if there are no shards
	// These fields are guarded by Manager.turn. looked is set after the first check for the marker file.
	looked, settled bool
}

// Expect records that the replicated state has shards, and wakes the log reader. It does not block.
func (m *Manager) Expect() {
	m.newcomer.expected.Store(true)
	m.Poke()
}

// settle determines whether this disk is still replacing a lost one, given the placement p in view.
func (m *Manager) settle(view *state.View, p shard.Placement) error {
	c, fs := &m.newcomer, m.opts.FS
	path := fs.PathJoin(m.opts.Dir, settledName)
	if !c.looked {
		_, err := fs.Stat(path)
		c.looked, c.settled = true, err == nil
	}
	if c.settled {
		return nil
	}
	roster, err := apply.Roster(view)
	if err != nil {
		return err
	}
	if why := unsettled(p, roster, m.opts.Self()); why != "" {
		c.waits.Store(&why)
		return nil
	}
	c.settled = true
	c.waits.Store(nil)
	err = durable.MkdirAll(fs, m.opts.Dir, 0o700)
	if err == nil {
		err = durable.WriteFile(fs, path, nil)
	}
	if err != nil { // the next start decides again
		m.opts.Logger.Warn("settled disk not recorded", slog.Any("err", err))
	}
	return nil
}

// unsettled explains why a lost disk's copies have not been replaced yet, or returns "" if they have. The
// placement only drops a removed member once all other copies of the shard are up to date. A shard held only
// by removed members is ignored, because waiting would not bring it back.
func unsettled(p shard.Placement, roster membership.Roster, self ident.MemberID) string {
	me, ok := roster.Member(self)
	if !ok {
		return "the replica has not applied the admission of this member yet"
	}
	if len(roster.AllNamed(me.Name)) > 1 {
		return "the shard copies on this member's previous disk have not been replaced yet"
	}
	var short []int
	for i, s := range p.Shards {
		if slices.ContainsFunc(s.Members, roster.Removed) && slices.ContainsFunc(s.Members, func(m ident.MemberID) bool { return !roster.Removed(m) }) {
			short = append(short, i+1)
		}
	}
	if len(short) > 0 {
		return fmt.Sprintf("the copies of %s on a lost disk have not been replaced yet", shard.Names(short))
	}
	return ""
}

// NotReady returns the reasons why it is not yet safe to replace the next disk. wanted is the replication
// factor. wasReady is whether this member has already been ready since it started, in which case a missing
// copy is newly assigned rather than lost. NotReady does not block.
func (m *Manager) NotReady(wanted int, wasReady bool) (why []string) {
	p, self := m.Placement(), m.opts.Self()
	if p.Version == 0 && !wasReady && m.newcomer.expected.Load() {
		return []string{"the shard copies are being opened"}
	}
	if waits := m.newcomer.waits.Load(); waits != nil {
		why = append(why, *waits)
	}
	all := m.all()
	lacking := slices.DeleteFunc(p.HeldBy(self), func(n int) bool {
		if h := find(all, n); h == nil && wasReady || h != nil && !h.lost() {
			return true
		}
		return len(slices.DeleteFunc(m.Holders(p, n), func(h Holder) bool { return h.Late })) >= wanted
	})
	if len(lacking) > 0 {
		why = append(why, fmt.Sprintf("this member has no intact copy of %s yet; see tidalctl shards", shard.Names(lacking)))
	}
	return why
}
