package copies

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Reports returns how far the healthy copies of this member are, and its offers. There are none while its replica is closed: they
// cannot continue then.
func (m *Manager) Reports() []peer.CopyReport {
	all, reports := m.all(), m.offered()
	if len(all)+len(reports) == 0 {
		return nil
	}
	if _, err := m.opts.Replica(); err != nil {
		return nil
	}
	for _, h := range all {
		if h.alive() {
			var r peer.CopyReport
			if c := h.checked.Load(); c != nil {
				r = c.CopyReport
			}
			r.Shard, r.Applied, r.Durable = h.number, h.applied(), h.store.FlushedIndex()
			r.Cold = m.opts.Cold != nil && m.opts.Cold(h.store)
			reports = append(reports, r)
		}
	}
	return reports
}

// known is what this member knows of the copies on all members.
type known struct {
	self func() ident.MemberID
	own  func() []peer.CopyReport
	now  func() time.Time

	applied atomic.Uint64                 // what the replica had applied when the copies were last updated
	verdict atomic.Pointer[shard.Verdict] // of the last call of Retain

	mu struct {
		sync.RWMutex
		placement shard.Placement
		since     uint64 // the last entry that the replica had applied when it had this placement first
		peers     map[ident.MemberID]reported
	}
}

// place takes over the placement in force, when the replica has applied the given entry.
func (k *known) place(p shard.Placement, applied uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.placement.Version != p.Version {
		k.mu.since = applied
	}
	k.mu.placement = p
}

// reported is what a peer has reported, when, and what the replica here had applied then.
type reported struct {
	copies []peer.CopyReport
	at     time.Time
	last   uint64
}

// lateAfter is when a report is so old that its member may no longer respond. Members report each second.
const lateAfter = 3 * time.Second

// Reported replaces what a peer has reported.
func (k *known) Reported(from ident.MemberID, reports []peer.CopyReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(reports) == 0 {
		delete(k.mu.peers, from)
		return
	}
	k.mu.peers[from] = reported{copies: reports, at: k.now(), last: k.applied.Load()}
}

// Placement returns the placement that the copies follow; the zero Placement if there are no shards.
func (k *known) Placement() shard.Placement {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.mu.placement
}

// Own is a copy that this member should hold.
type Own struct {
	Shard            int
	Ready            bool // it serves reads
	Applied, Durable uint64
	Differs          bool // from another copy, at the last check
	DiskBytes        int64
	Received, Total  int64 // bytes; Total is 0 while nothing arrives
	Err              error // why it is not ready, if that is known
}

// Status returns the placement that the copies of m follow, and how those of this member are.
func Status(m *Manager) (shard.Placement, []Own) {
	p, all := m.Placement(), m.all()
	_, closed := m.opts.Replica()
	var out []Own
	for _, n := range p.HeldBy(m.opts.Self()) {
		x := Own{Shard: n, Err: closed}
		if h := find(all, n); h != nil && h.store != nil {
			x.Applied, x.Durable = h.applied(), h.store.FlushedIndex()
			x.Ready = closed == nil && h.alive()
			x.Differs, x.DiskBytes = m.differs(h), h.bytes.Load()
		}
		if h := find(all, n); h != nil && x.Err == nil && !h.alive() {
			x.Err = *h.failed.Load()
		}
		m.fetches.mu.Lock()
		if f := m.fetches.mu.all[n]; f != nil {
			x.Received, x.Total = f.fetcher.Progress()
		}
		m.fetches.mu.Unlock()
		out = append(out, x)
	}
	return p, out
}

// Holder is a member with a healthy copy of a shard.
type Holder struct {
	Member ident.MemberID
	peer.CopyReport
	Last uint64 // what the replica of this member had applied when the copy was reported
	Late bool   // the report is old
}

// Holders returns the members that have reported a healthy copy of a shard, this one included.
func (k *known) Holders(p shard.Placement, number int) (all []Holder) {
	if number > len(p.Shards) {
		return nil
	}
	own, self := k.own(), k.self()
	k.mu.RLock()
	defer k.mu.RUnlock()
	for _, id := range p.Members(number) {
		r := k.mu.peers[id]
		if id == self {
			r = reported{copies: own, at: k.now(), last: k.applied.Load()}
		}
		if i := slices.IndexFunc(r.copies, func(r peer.CopyReport) bool {
			return r.Shard == number && r.Applied >= p.Shards[number-1].First.Index
		}); i >= 0 {
			all = append(all, Holder{Member: id, CopyReport: r.copies[i], Last: r.last, Late: k.now().Sub(r.at) > lateAfter})
		}
	}
	return all
}

// Retain decides how much of the log the shards need and which of them take writes, see shard.Retain, and returns the release
// index. Only the leader calls it. responds reports whether a member receives the log. Retain sets log.Placed.
func (k *known) Retain(p shard.Placement, roster membership.Roster, responds func(ident.MemberID) bool, wanted int, log shard.Log) uint64 {
	k.mu.RLock()
	if log.Placed = k.mu.since; k.mu.placement.Version != p.Version {
		log.Placed = math.MaxUint64
	}
	k.mu.RUnlock()
	shards := make([][]shard.Progress, len(p.Shards))
	for i, s := range p.Shards {
		holders := k.Holders(p, i+1)
		for _, id := range s.Members {
			c := shard.Progress{Member: id, Removed: roster.Removed(id), Responds: responds(id)}
			if at := slices.IndexFunc(holders, func(h Holder) bool { return h.Member == id }); at >= 0 {
				c.Reported, c.Applied, c.Durable = true, holders[at].Applied, holders[at].Durable
			}
			shards[i] = append(shards[i], c)
		}
	}
	v := shard.Retain(shards, wanted, log)
	k.verdict.Store(&v)
	return v.Release
}

// Refused returns the shards that take no writes, as the last call of Retain found them; usually nil.
func (k *known) Refused() map[int]shard.Pace {
	if v := k.verdict.Load(); v != nil {
		return v.Refused
	}
	return nil
}

// Laggards returns the members whose copies hold the log back for too long, as the last call of Retain found them.
func (k *known) Laggards() []ident.MemberID {
	if v := k.verdict.Load(); v != nil {
		return v.Laggards
	}
	return nil
}
