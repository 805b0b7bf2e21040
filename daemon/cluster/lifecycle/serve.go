package lifecycle

import (
	"context"
	"fmt"
	"sync/atomic"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// supplier supplies the other members with what they lack: it keeps the log for those that are behind, sends snapshots to
// those that are further behind, and permits one voter after the other to close its replica for that.
type supplier struct {
	opts     *Options
	current  *current
	decision *decision
	waits    waits
	permits  permits
	released snapshot.Released
	feeds    changefeed.Cache

	forShards atomic.Uint64 // the first entry that keepLog has kept for shards; 0: there are none
}

// FetchSnapshot serves a snapshot to another member of the cluster. Any replica may that is open and sound: what it
// ships is applied, hence committed.
func (s *supplier) FetchSnapshot(ctx context.Context, r peer.SnapshotRequest, to peer.SnapshotSender) error {
	o := s.current.Sound()
	if o == nil {
		return fmt.Errorf("the replica is not open on %s", s.opts.Name)
	}
	term := o.Replica.Status().Term
	if !r.Always && o.Log.FirstIndex() <= r.From {
		s.probeAgain(o, r.Hello.Member) // raft continues with the log
		return to.Header(peer.SnapshotHeader{Term: term})
	}

	// A member that follows keeps its log, and one that resumes may have the tail already.
	fit, now := snapshot.Fit{Room: r.Room}, o.Replica.Status()
	if !now.ProgressOf(r.Hello.Member).TakesWrites() && snapshot.ID(r.Have) == (snapshot.ID{}) {
		fit.Beside = s.tailBytes(o)
	}
	lease, err := o.Stager.LendFitting(r.Hello.Member, r.Least, fit)
	if err != nil {
		return snapshot.Refuse(err, to)
	}
	response := snapshot.Response{Lease: lease, Term: term, LogFrom: s.shardsNeed(o, o.Replica.Status())}
	response.Check = func() error {
		if now := o.Replica.Status().Term; now != term {
			return fmt.Errorf("the term has changed to %d since the transfer started in term %d: try again", now, term)
		}
		if s.current.Sound() == nil {
			return fmt.Errorf("the replica is quarantined on %s", s.opts.Name)
		}
		return nil
	}
	err = response.Send(ctx, r, to)
	lease.Close(err == nil)
	return err
}

// SnapshotBytes returns about the size of a snapshot of o together with its tail.
func (s *supplier) SnapshotBytes(o *Opening) uint64 { return o.Store.Bytes() + s.tailBytes(o) }

// ShardHolders returns the members that the placement names for any shard.
func (s *supplier) ShardHolders() []ident.MemberID {
	if s.opts.Copies == nil {
		return nil
	}
	return s.opts.Copies.Placement().Holders()
}

// Opened makes raft try a member again whose replica was opened, and ends its permit.
func (s *supplier) Opened(from ident.MemberID) {
	if o := s.current.Participating(); o != nil {
		s.permits.opened(from)
		s.probeAgain(o, from)
	}
}

// Pinned takes over what the leader keeps its log for.
func (s *supplier) Pinned(from ident.MemberID, p peer.Pin) {
	o := s.current.Sound()
	if o == nil {
		return
	}
	if now := o.Replica.Status(); now.Leader == from && now.Term == p.Term {
		o.Stager.Carry(p.Index)
		if p.Released > 0 {
			s.released.Set(p.Term, p.Released)
		}
	}
}

// Pins is what this member keeps the log for, if it leads.
func (s *supplier) Pins() []peer.Pin {
	o := s.current.Participating()
	if o == nil {
		return nil
	}
	now := o.Replica.Status()
	if now.State != raft.StateLeader {
		return nil
	}
	return []peer.Pin{{Term: now.Term, Index: o.Stager.Announce(), Released: s.released.In(now.Term)}}
}
