package lifecycle

import (
	"cmp"
	"log/slog"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

const (
	// keepEvery is how often a maintainer looks after its log, and how long it waits before it tries a reseed again that
	// did not succeed.
	keepEvery = time.Second
	// reprobe is how many rounds a leader waits for a peer that should fetch a snapshot but does not, before raft
	// tries it again: the notice may have been lost, and nothing else is sent meanwhile. Another notice costs two
	// messages, and does not disturb a peer that has begun.
	reprobe = 2
)

// Retention configures how much of the log is kept for members that are behind, and how snapshots are served to
// members that are further behind. 0: the default.
type Retention struct {
	LogBytes     int64         // the log is not dropped below this, unless the disk is short of space; 256 MiB
	PinBytes     int64         // nor kept beyond this for the sake of others; 4 GiB
	PinAge       time.Duration // likewise; 30 min
	FeedBytes    int64         // nor kept beyond this for the consumers of change feeds; 12 GiB
	EraseWithin  time.Duration // nor kept longer than this after the deletion of a user; 0: no limit
	ArtifactTTL  time.Duration // how long a snapshot is offered again; 10 min
	Rate         int64         // bytes of snapshots a second; 0: unlimited
	MaxTransfers int           // at a time; 2
}

func (r Retention) withDefaults() Retention {
	if r.LogBytes == 0 {
		r.LogBytes = 256 << 20
	}
	if r.FeedBytes == 0 {
		r.FeedBytes = 12 << 30
	}
	if r.PinBytes == 0 {
		r.PinBytes = 4 << 30
	}
	r.PinBytes = max(r.PinBytes, r.LogBytes)
	return r // the rest are defaults of package snapshot
}

// waits are the peers that raft sends nothing to before they have installed a snapshot.
type waits struct {
	mu     sync.Mutex
	rounds map[ident.MemberID]int // that passed since
}

func (w *waits) add(peers []ident.MemberID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rounds == nil {
		w.rounds = map[ident.MemberID]int{}
	}
	for _, p := range peers {
		w.rounds[p] = 0
	}
}

func (w *waits) end(p ident.MemberID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.rounds, p)
}

// round counts a round for the peers that raft waits for, and returns those of them that were to fetch a snapshot for
// too long and are not served.
func (w *waits) round(peers []consensus.Progress, serves func(ident.MemberID) bool) (late []ident.MemberID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range peers {
		if p.State != tracker.StateSnapshot || !p.Active || serves(p.ID) {
			continue
		}
		if w.rounds == nil {
			w.rounds = map[ident.MemberID]int{}
		}
		if w.rounds[p.ID]++; w.rounds[p.ID] > reprobe {
			late = append(late, p.ID)
		}
	}
	return late
}

// probeAgain makes raft try a peer again after its replica was opened. It does not check the peer's state: if the
// peer still needs a snapshot, it is notified again.
func (s *supplier) probeAgain(o *Opening, peer ident.MemberID) {
	s.waits.end(peer)
	o.Replica.SnapDone(peer)
}

// feedsNeed returns the first log entry that is kept for the consumers of change feeds, and for a backup that follows the
// log; 0: none is. A disk that is almost full is for writes: the feeds expire before the member refuses any.
func (s *supplier) feedsNeed(o *Opening) uint64 {
	if s.opts.Space.Now().ShortBytes() > 0 {
		return 0
	}
	index, needed, err := s.feeds.NeedFrom(o.Replica, s.opts.ClusterID)
	if err != nil {
		s.opts.Logger.Error("the checkpoints of change feeds were not read", slog.Any("err", err))
	}
	for _, wish := range []uint64{o.Stager.Followed(), o.Stager.Wanted()} {
		if wish > 0 && (!needed || wish < index) {
			index, needed = wish, true
		}
	}
	if !needed {
		return 0
	}
	return max(index, o.Log.KeepFrom(s.opts.Retention.FeedBytes))
}

// Copies knows how far the copies of shards are, on all members. *copies.Manager implements it.
type Copies interface {
	// Retain decides on the leader how much of the log the shards need and which of them take writes, see shard.Retain. It
	// returns the release index. responds reports whether a member receives the log.
	Retain(p shard.Placement, roster membership.Roster, responds func(ident.MemberID) bool, wanted int, log shard.Log) uint64
	// Placement returns the placement in force.
	Placement() shard.Placement
	// Need returns the first log entry that a copy on this member needs; 0: none does.
	Need() uint64
	// Distrust replaces the copies of this member by those of others, if there are some: its state was divergent, and said which
	// records had no effect.
	Distrust()
	// Covered reports whether each shard has a copy on a sound member that can continue with a log that begins at first.
	Covered(sound map[ident.MemberID]bool, first uint64) bool
	// Bytes returns the size of the copies on this member, and GiveUp deletes them.
	Bytes() uint64
	GiveUp() error
}

// paceBytes is how much log the most advanced copy of a shard may be behind the leader before the shard takes no writes.
const paceBytes = 64 << 20

// shardsNeed returns the first log entry that the shards need; 0: there are none. The leader decides it: a member that has
// not received its decision keeps the whole log.
func (s *supplier) shardsNeed(o *Opening, now replica.Status) uint64 {
	view := o.Store.NewView()
	defer view.Close()
	p, err := apply.Placement(view)
	if err != nil {
		s.opts.Logger.Error("the placement of shards was not read", slog.Any("err", err))
		return 1
	}
	if p.Version == 0 {
		return 0
	}
	if now.State == raft.StateLeader {
		responds := func(id ident.MemberID) bool { return id == s.opts.Self || now.ProgressOf(id).Follows() }
		longest := s.opts.Retention.PinBytes
		log := shard.Log{
			First: o.Log.FirstIndex(), Applied: view.Position().Applied.Index, Released: s.released.In(now.Term),
			Pace: o.Log.KeepFrom(paceBytes), Half: o.Log.KeepFrom(longest / 2), Full: o.Log.KeepFrom(longest),
		}
		wanted := shard.Wanted(s.opts.ShardCopies, s.opts.Cluster.Roster().ShardHolders(now.Conf))
		s.released.Set(now.Term, s.opts.Copies.Retain(p, s.opts.Cluster.Roster(), responds, wanted, log))
	}
	return max(s.released.In(now.Term), p.Begin().Index) + 1
}

// keepLog drops the head of the log as far as it may.
func (s *supplier) keepLog() {
	o := s.current.Sound()
	if o == nil {
		return
	}
	now := o.Replica.Status()
	r := snapshot.Retention{
		First:   o.Log.FirstIndex(),
		Flushed: o.Store.FlushedIndex(),
		Size:    o.Log.KeepFrom(s.opts.Space.Now().LogBytes(o.Log.BytesAfter(0), s.opts.Retention.LogBytes)),
		Cap:     o.Log.KeepFrom(s.opts.Retention.PinBytes),
		Feeds:   s.feedsNeed(o),
	}
	if s.decision.awaitsRoom() { // The snapshot will replace this log, and may fit without it.
		r.Size = o.Log.KeepFrom(0)
		r.Feeds = 0
	}
	r.Shards = s.shardsNeed(o, now)
	if r.Shards > 0 {
		r.Copies = s.opts.Copies.Need()
	}
	s.forShards.Store(min(r.Shards, cmp.Or(r.Copies, r.Shards)))
	f := snapshot.Following{Cap: r.Cap, Full: s.opts.Space.Now().Full}
	if step := s.opts.Retention.ErasureStep(); step > 0 {
		deletion, err := o.Store.ErasedEntry()
		if err == nil {
			f.Erasable, err = erasable(o.Log, deletion, s.opts.Now().Add(-step), !s.opts.Space.Now().Full)
		}
		if err != nil {
			s.opts.Logger.Error("deleted users not erased from the log", slog.Any("err", err))
		}
		r.Size = max(r.Size, f.Erasable)
	}
	if now.State == raft.StateLeader {
		f.Match = map[ident.MemberID]uint64{}
		for _, p := range now.Progress {
			f.Match[p.ID] = 0
			if p.Active && p.State == tracker.StateReplicate {
				f.Match[p.ID] = p.Match
			}
			if p.Active && now.Rooms[p.ID].Spent == nil { // A log that waits for a full disk would fill this one too.
				r.Live = append(r.Live, p.Match)
			}
		}
		for _, p := range s.waits.round(now.Progress, o.Stager.Serves) {
			s.probeAgain(o, p)
		}
	}
	r.Pinned = o.Stager.Pinned(f)
	if r.Size > r.Flushed+1 {
		// What is not flushed is all that holds it back. The replica gets its errors.
		if flushed, err := o.Store.Flush(); err == nil {
			r.Flushed = flushed
		}
	}
	keep := min(r.Keep(), now.Reported+1) // The machine fails if it loses an entry that it does not know to be applied.
	if keep <= r.First {
		return
	}
	if err := o.Log.DropHead(keep); err != nil {
		s.opts.Logger.Error("log not compacted", slog.Any("err", err))
		return
	}
	base := o.Log.Base().Index
	if base+1 == r.First {
		return
	}
	o.Replica.Compacted(base)
	s.opts.Logger.Info("log compacted", slog.Uint64("first", base+1), slog.Uint64("dropped", base+1-r.First))
}
