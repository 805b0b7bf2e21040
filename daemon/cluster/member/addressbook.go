package member

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// AddressBook has the members of the cluster as this one knows them, and the addresses at which each is reached. What
// a member reported in its last handshake replaces what the roster says of it.
//
// Lock order: mu → the locks of Contacts and of the data directory.
type AddressBook struct {
	dir                *datadir.Dir
	grpcAddr, httpAddr string             // of this member, advertised
	capabilities       ident.Capabilities // that this member reports
	declared           []membership.Declared
	contacts           *reconfig.Contacts
	now                func() time.Time
	log                *slog.Logger
	stored             uint64 // version of the roster on the disk, as far as this process wrote it; only store uses it

	// The versions of the roster that was on the disk at the start, and of that of the first member to shake hands.
	cachedAtStart uint64
	firstHeard    atomic.Uint64

	mu struct {
		sync.RWMutex
		// applied is the roster of the state at appliedAt, zero before bootstrap: what the next record is built from.
		// roster is the same with what its members reported since: what everything else goes by.
		applied, roster membership.Roster
		appliedAt       uint64
	}
}

// Roster returns the membership as applied, with the addresses at which each member is reached now; the zero Roster
// before bootstrap.
func (b *AddressBook) Roster() membership.Roster {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.mu.roster
}

// appliedRoster returns the roster that is applied here, and an index that it reflects.
func (b *AddressBook) appliedRoster() (membership.Roster, uint64) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.mu.applied, b.mu.appliedAt
}

// apply replaces the roster by one that was applied at index, and returns the former one.
func (b *AddressBook) apply(index uint64, r membership.Roster) (was membership.Roster) {
	b.mu.Lock()
	was = b.mu.applied
	b.mu.applied, b.mu.appliedAt = r, index
	b.locateLocked()
	b.mu.Unlock()
	b.contacts.Follow(was, r)
	return was
}

// oldVersion returns the latest version of the roster that is known to be older than this process's first contact with its cluster.
func (b *AddressBook) oldVersion() uint64 { return max(b.cachedAtStart, b.firstHeard.Load()) }

// learn stores what a member reports in a handshake, whichever side began it, and returns whether any of it is new.
func (b *AddressBook) learn(h peer.Hello) (news bool) {
	b.firstHeard.CompareAndSwap(0, h.RosterVersion)
	if h.Member == b.dir.Member().ID || !b.contacts.Hello(h, b.now(), b.Roster()) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.locateLocked()
	return true
}

// locateLocked brings the roster up to date with what its members reported. REQUIRES: mu held.
func (b *AddressBook) locateLocked() {
	seen, own := b.contacts.Seen(), b.said()
	seen[b.dir.Member().ID] = membership.Seen{Said: &own}
	b.mu.roster = b.mu.applied.AsSaid(seen)
}

// said is what this member reports about itself.
func (b *AddressBook) said() membership.Said {
	id := b.dir.Member()
	return membership.Said{
		Incarnation: id.Incarnation, BootEpoch: id.BootEpoch, Capabilities: b.capabilities, GRPCAddr: b.grpcAddr, HTTPAddr: b.httpAddr,
	}
}

// forget empties the address book of a member that left its cluster.
func (b *AddressBook) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.roster, b.mu.applied, b.mu.appliedAt = membership.Roster{}, membership.Roster{}, 0
	b.contacts.Forget()
}

// peers returns the members to which this one connects: those of the roster, and those that this one has still to learn
// of from its log; one of them may be the leader that sends it.
func (b *AddressBook) peers() []peer.Peer {
	var peers []peer.Peer
	self, roster := b.dir.Member().ID, b.Roster()
	for _, x := range slices.Concat(roster.Members, b.contacts.Strangers(roster)) {
		if p := b.peerOf(x); x.ID != self && p.Addr != "" {
			peers = append(peers, p)
		}
	}
	return peers
}

// peerOf returns where to connect to x: to the address that it reports and, in turn, to that of the topology file,
// because all members of a cluster may have moved at once. No other member is at this member's own address: x has moved,
// too, and is sought at the former address of this member. If the two have changed places, neither would find the other
// otherwise, and one of them may be the leader.
func (b *AddressBook) peerOf(x membership.Member) peer.Peer {
	at := []string{x.GRPCAddr}
	for _, d := range b.declared {
		if d.Name == x.Name {
			at = append(at, d.GRPCAddr)
		}
	}
	if x.GRPCAddr == b.grpcAddr {
		applied, _ := b.appliedRoster()
		self, _ := applied.Member(b.dir.Member().ID)
		at = append(at, self.GRPCAddr)
	}
	at = slices.DeleteFunc(at, func(addr string) bool { return addr == "" || addr == b.grpcAddr })
	at = append(slices.Compact(at), "", "")
	return peer.Peer{ID: x.ID, Addr: at[0], Also: at[1]}
}

// store writes a new roster to the disk, so that a member whose replica cannot be opened still has the addresses of the
// others. It is used for nothing else.
func (b *AddressBook) store() {
	roster := b.Roster()
	if roster.Version == b.stored || roster.Version == 0 {
		return
	}
	b.stored = roster.Version
	if err := b.dir.CacheRoster(roster.Encode()); err != nil {
		b.log.Warn("roster not cached", slog.Any("err", err))
	}
}

// Others returns the other members, each with its most likely address first: from the roster or, until the state is
// open, from its copy on disk; then members that connected to this one but are not in the roster; and those of the
// topology file, without ids.
func (b *AddressBook) Others() []membership.Member {
	roster := b.Roster()
	if roster.Version == 0 {
		roster, _ = membership.DecodeRoster(b.dir.RosterCache()) // without a stored one, no members
		roster = roster.AsSaid(b.contacts.Seen())
	}
	self := b.dir.Member()
	all := slices.Concat(roster.Members, b.contacts.Strangers(roster), b.Declared())
	return slices.DeleteFunc(all, func(x membership.Member) bool { return x.ID == self.ID || x.ID == 0 && x.Name == self.Name })
}

// Declared returns the members of the topology file, in its order, without ids.
func (b *AddressBook) Declared() []membership.Member {
	all := make([]membership.Member, 0, len(b.declared))
	for _, d := range b.declared {
		m := membership.Member{Name: d.Name, GRPCAddr: d.GRPCAddr, HTTPAddr: d.HTTPAddr, Role: membership.RoleVoter}
		if d.NonVoter {
			m.Role = membership.RoleNonVoter
		}
		all = append(all, m)
	}
	return all
}
