package copies

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/durable"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/shard"
	"github.com/tidaldb/tidal/daemon/state"
)

// A scheduler such as Kubernetes takes the next disk away as soon as a member is ready, and looks at nothing else. So a member
// is not ready while a shard is short of a copy because of this member's disk.

// settledName is an empty file beside the copies. It records that the disk no longer makes up for a lost one, so that a restart
// does not wait for the repair of later losses on other members.
const settledName = "settled"

// newcomer is the state of a disk that may be replacing a lost one.
type newcomer struct {
	expected atomic.Bool            // the replicated state has shards
	waits    atomic.Pointer[string] // why the disk is not settled; nil: it is, or there are no shards
	// Manager.turn guards these. looked is set once the file was looked for.
	looked, settled bool
}

// Expect records that the replicated state has shards, and has the reader look at them. It does not block.
func (m *Manager) Expect() {
	m.newcomer.expected.Store(true)
	m.Poke()
}

// settle decides whether this disk still makes up for a lost one, given the placement p in view.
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

// unsettled returns why the copies of a lost disk have not been replaced yet; empty: they have. The placement drops a removed
// member only when all other copies of the shard are up to date. A shard that has only removed members is left out, because
// waiting does not bring it back.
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

// NotReady returns why the next disk must not be taken away yet, one line for each reason. wanted is the number of copies that a
// shard should have. wasReady says that this member has been ready since its start: a copy that it has not fetched yet is
// then a new one, not one that it has lost. NotReady does not block.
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
