// Package recovery continues a cluster that has permanently lost its majority, from the disk of one member.
//
// An operator makes a plan from the Extent of each disk that is left, and one member carries it out (Recover): its whole log
// counts as committed, and the lost members are removed as if a majority had agreed. A plan is for exactly the state for
// which it was made. If a member with an unusable state or a corrupt log has newer entries, the plan carries those that the
// survivor lacks.
//
// Callers: member, ops.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Plan describes how a cluster that has permanently lost its majority continues from this member's disk. It
// has the positions for which it was made; if anything has changed since, the plan is refused.
type Plan struct {
	Cluster     ident.ClusterID
	Survivor    ident.MemberID
	Incarnation ident.Incarnation // of the survivor

	Term   uint64        // of the survivor
	Last   ident.EntryID // of its log
	Roster uint64        // version at the end of its log
	Was    ident.History
	// Quarantine is the quarantine of the survivor, which the recovery ends; empty: it is in none.
	Quarantine lifecycle.Cause

	History ident.History    // from then on
	Above   uint64           // the highest term of any member that is kept
	Keeps   []ident.MemberID // beside the survivor
	GivesUp []ident.MemberID // ascending

	// Erasures are user deletions from backup stores. The recovery repeats those that the survivor lacks.
	Erasures entity.Erasures
	// Tail is the end of another member's newer log. If it has entries, the recovery continues from the last of them.
	Tail inspect.Tail
}

// end returns the last entry of the history that p ends.
func (p Plan) end() ident.EntryID {
	if len(p.Tail.Entries) > 0 {
		return p.Tail.Last()
	}
	return p.Last
}

// Result is what a recovery did.
type Result struct {
	History ident.History
	Last    ident.EntryID // the last entry of the former history
	Index   uint64        // of the last entry that the recovery wrote
	Already bool          // it had been carried out before
	// Unchanged is set if the call had no effect. A plan that was already carried out can still have a quarantine to end.
	Unchanged bool
}

// StalePlanError refuses a plan that does not fit what is here now. Nothing was changed.
type StalePlanError struct{ What, Plan, Now string }

func (e *StalePlanError) Error() string {
	return fmt.Sprintf("the plan is for %s %s, which is now %s: make a new plan", e.What, e.Plan, e.Now)
}

// Problem implements api.ClientError.
func (e *StalePlanError) Problem() *api.Problem {
	return api.NewProblem(api.CodePlanStale, e.Error())
}

// StillAnswersError refuses a plan that gives up a member that is not lost. Nothing was changed.
type StillAnswersError struct{ Name, Addr string }

func (e *StillAnswersError) Error() string {
	return fmt.Sprintf("%s, which the plan gives up, still responds at %s: stop it, or make a new plan, which keeps it if it has a usable log", e.Name, e.Addr)
}

// Problem implements api.ClientError.
func (e *StillAnswersError) Problem() *api.Problem {
	return api.NewProblem(api.CodeStillAnswers, e.Error())
}

// HasLeaderError refuses to recover a cluster that works. Nothing was changed.
type HasLeaderError struct{ By, Leader string }

func (e *HasLeaderError) Error() string {
	return fmt.Sprintf("%s has contact with the leader %s: the cluster needs no recovery; use tidalctl members remove or replace", e.By, e.Leader)
}

// Problem implements api.ClientError.
func (e *HasLeaderError) Problem() *api.Problem {
	return api.NewProblem(api.CodeHasLeader, e.Error())
}

// Extent is what a plan is made of, and compared with: how far this member's disk goes.
type Extent struct {
	Identity datadir.Member
	Term     uint64
	Leader   ident.MemberID // 0: none is known
	Last     ident.EntryID  // of the log
	Applied  uint64
	Commit   uint64       // as far as the disk knows
	Digest   state.Digest // of the state at Applied; version 0: none is kept
	// Roster and Conf are those at the end of the log, committed or not.
	Roster membership.Roster
	Conf   *pb.ConfState
	// Placement of the shards, at Applied.
	Placement shard.Placement
	// Features are those that the log uses at its end, committed or not.
	Features ident.Capabilities
	// LastWrite is the latest stamp of any write in the state or the log, committed or not.
	LastWrite ident.Stamp
	// Quarantine of the replica; nil: it is sound.
	Quarantine *lifecycle.Quarantine
	// Votes is set if a quarantined replica is open and takes part in elections.
	Votes bool
	// StateUnreadable is set if only the log could be read. Such a member cannot be the survivor.
	StateUnreadable bool
	// LastIntact is the last readable entry of a corrupt log, and zero for any other log.
	LastIntact ident.EntryID
	// LastWritten is the last entry in a quarantined replica's log, readable or not. It is nil if that log's end is unknown,
	// and for a sound replica.
	LastWritten *ident.EntryID
}

// Options configures New. Every field is required.
type Options struct {
	Dir     *datadir.Dir
	DataDir string // its path
	FS      vfs.FS

	Replica    func() (*replica.Replica, error) // or why there is none
	Maintainer func() *lifecycle.Maintainer     // of this member's data; nil: it has no id in its cluster
	Copies     *copies.Manager                  // of shards
	// Located returns a roster with the latest addresses of its members, and Probe asks some of them what they are.
	Located func(membership.Roster) membership.Roster
	Probe   func(ctx context.Context, roster membership.Roster, ids []ident.MemberID) map[ident.MemberID]peer.ProbeReply

	// ReservedIndexes is how many indexes after the survivor's log a recovery keeps from new writes, because lost writes may have
	// had them. The recovery's own entries count towards it.
	ReservedIndexes uint64

	Now     func() time.Time
	Journal *journal.Journal
}

// Recoverer recovers a cluster from the disk of one member.
type Recoverer struct{ opts Options }

// New makes the Recoverer of a member.
func New(o Options) *Recoverer { return &Recoverer{opts: o} }

// Extent returns how far the disk of this member goes, also if its replica is quarantined.
func (r *Recoverer) Extent() (Extent, error) {
	_, err := r.opts.Replica()
	if q, is := errors.AsType[*lifecycle.QuarantinedError](err); is && q.Quarantine.Cause != lifecycle.CauseUpgradeRequired {
		return r.quarantinedExtent(q)
	}
	if err != nil {
		return Extent{}, err
	}
	if k := r.opts.Maintainer(); k != nil {
		if o := k.Sound(); o != nil {
			return r.extent(*o)
		}
	}
	return Extent{}, lifecycle.ErrInstalling
}

// errFilesMissing refuses a request to a running member whose data directory is gone.
var errFilesMissing = api.NewError(api.CodeQuarantined,
	"the data directory was deleted or moved ("+api.CauseLostGroup+"), so this member has no data to recover from")

// quarantinedExtent reads the disk, whether or not the replica is open. If the log is damaged, or ends before the
// state, the state alone counts, and a plan must carry any later entries. If the state cannot be read, the log alone counts.
func (r *Recoverer) quarantinedExtent(q *lifecycle.QuarantinedError) (Extent, error) {
	d, err := inspect.ReadDirectory(r.opts.FS, r.opts.DataDir, 0, os.Getpid())
	if inspect.IsNone(err) {
		return Extent{}, errFilesMissing
	}
	if err != nil {
		return Extent{}, err
	}
	if !d.State && !d.Log && d.LastIntact.Index == 0 {
		return Extent{}, q
	}
	s := Extent{
		Identity: r.opts.Dir.Member(), Term: max(d.Term, d.Vote.Term, d.Applied.Term), Last: d.Last, Applied: d.Applied.Index, Commit: max(d.Commit, d.Applied.Index),
		Digest: d.Digest, Roster: d.Roster, Conf: d.Conf, Placement: d.Placement, Features: d.Features, Quarantine: &q.Quarantine,
		LastWrite: d.LastWrite, StateUnreadable: !d.State, LastIntact: d.LastIntact, LastWritten: d.LastWritten,
	}
	if !d.Log || d.Last.Index < d.Applied.Index {
		s.Last, s.Commit = d.Applied, d.Applied.Index
	}
	if k := r.opts.Maintainer(); k != nil {
		if o := k.Participating(); o != nil {
			s.Leader = o.Replica.Status().Leader
			s.Votes = true
		}
	}
	return s, nil
}

// survivorExtent is like Extent, but fails unless this member has a state to continue from.
func (r *Recoverer) survivorExtent() (Extent, error) {
	s, err := r.Extent()
	if err == nil && s.StateUnreadable {
		return Extent{}, &lifecycle.QuarantinedError{Quarantine: *s.Quarantine}
	}
	return s, err
}

// Cause returns the cause of the quarantine; empty: there is none.
func (s Extent) Cause() lifecycle.Cause {
	if s.Quarantine == nil {
		return ""
	}
	return s.Quarantine.Cause
}

func (r *Recoverer) extent(o lifecycle.Opening) (Extent, error) {
	s := Extent{Identity: r.opts.Dir.Member(), Term: r.opts.Dir.Vote(0).Term, Leader: o.Replica.Status().Leader}
	view := o.Store.NewView()
	defer view.Close()
	roster, err := apply.Roster(view)
	if err == nil {
		s.Placement, err = apply.Placement(view)
	}
	if err == nil {
		s.Features, err = apply.Features(view)
	}
	if err != nil {
		return s, err
	}
	pos := view.Position()
	s.Applied, s.Digest = pos.Applied.Index, pos.Digest
	s.Commit = max(o.Replica.Status().Commit, s.Applied)
	s.Last.Index = o.Log.LastIndex()
	if s.Last.Term, err = o.Log.Term(s.Last.Index); err != nil {
		return s, err
	}
	s.Conf, s.Roster = pos.Conf, roster
	s.LastWrite = pos.Stamp
	for i := pos.Applied.Index + 1; i <= s.Last.Index; {
		entries, err := o.Log.Entries(i, s.Last.Index+1, 1<<20)
		if err == nil {
			s.Conf, s.Roster, err = apply.Foresee(s.Conf, s.Roster, entries)
		}
		if err != nil {
			return s, err
		}
		s.Features |= inspect.FeaturesOf(entries)
		s.LastWrite = max(s.LastWrite, lastWrite(entries))
		i += uint64(len(entries))
	}
	return s, nil
}

// fits returns nil, or why p must not be carried out on s.
func (p Plan) fits(s Extent) error {
	stale := func(what string, plan, now any) error {
		return &StalePlanError{what, fmt.Sprint(plan), fmt.Sprint(now)}
	}
	switch id := s.Identity; {
	case p.Cluster != id.Cluster:
		return stale("cluster", p.Cluster, id.Cluster)
	case p.Survivor != id.ID:
		return stale("member", p.Survivor, id.ID)
	case p.Incarnation != id.Incarnation:
		return stale("incarnation", p.Incarnation, id.Incarnation)
	case p.Was != s.Roster.History:
		return stale("history", p.Was, s.Roster.History)
	case p.Roster != s.Roster.Version:
		return stale("roster version", p.Roster, s.Roster.Version)
	case s.Leader != 0:
		return &HasLeaderError{By: id.Name, Leader: s.Roster.NameOf(s.Leader)}
	case p.Term != s.Term:
		return stale("term", p.Term, s.Term)
	case p.Last != s.Last:
		return stale("last entry", p.Last, s.Last)
	case p.Quarantine != s.Cause():
		return stale("quarantine", cmp.Or(p.Quarantine, "none"), cmp.Or(s.Cause(), "none"))
	case p.Above < p.Term:
		return fmt.Errorf("the highest term in the plan is %d, but its survivor is in term %d", p.Above, p.Term)
	}
	return nil
}

// prepare checks p against now, and returns the log that the recovery continues.
func (r *Recoverer) prepare(p Plan, now Extent) (continued, error) {
	if err := p.fits(now); err != nil {
		return continued{}, err
	}
	next, err := r.continueLog(p, now)
	if err != nil {
		return continued{}, err
	}

	if !p.names(next.Roster) {
		planned := slices.Concat([]ident.MemberID{p.Survivor}, p.Keeps, p.GivesUp)
		return continued{}, &StalePlanError{"members", fmt.Sprint(planned), fmt.Sprint(idsOf(next.Roster))}
	}
	return next, nil
}

// names reports whether p decides about exactly the members of r.
func (p Plan) names(r membership.Roster) bool {
	all := append(append([]ident.MemberID{p.Survivor}, p.Keeps...), p.GivesUp...)
	slices.Sort(all)
	return slices.Equal(all, idsOf(r))
}

func idsOf(r membership.Roster) []ident.MemberID {
	ids := make([]ident.MemberID, 0, len(r.Members))
	for _, m := range r.Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// Recover carries out p on this member, the survivor: its whole log counts as committed, and the members that are
// given up are removed as if a majority had agreed. It is refused while any of them responds, while any member has a
// leader, and if anything has changed since the plan was made.
//
// A crash at any point leaves the member as it was (perhaps with a higher term) or recovered: the change of the
// cluster is a single frame of its log, which is written completely or not at all. If the replica was quarantined, it
// may still be so after a crash; the same plan then ends the quarantine.
func (r *Recoverer) Recover(ctx context.Context, p Plan) (Result, error) {
	now, err := r.survivorExtent()
	if err != nil {
		return Result{}, err
	}
	k := r.opts.Maintainer()
	if k == nil {
		return Result{}, lifecycle.ErrNoData
	}
	if p.done(now) && now.Quarantine == nil {
		return Result{History: p.History, Last: p.end(), Already: true, Unchanged: true}, nil
	}

	// The plan's entries may add members, which must be asked too. A member that responds is reported before a stale plan.
	roster := now.Roster
	next, unfit := r.prepare(p, now)
	if unfit == nil {
		roster = next.Roster
	}
	if err := r.checkLost(ctx, p, roster); err != nil {
		return Result{}, err
	}
	if unfit != nil && !p.done(now) {
		return Result{}, unfit
	}

	p.Erasures, err = r.missingErasures(p.Erasures, now)
	if err != nil {
		return Result{}, err
	}

	var out Result
	if now.Quarantine == nil {
		err = k.Offline(ctx, func(was lifecycle.Opening, log *wal.Log) (err error) {
			out, err = r.force(p, was, log)
			return err
		})
	} else {
		err = k.Release(ctx, func(gen datadir.Generation) (datadir.Generation, error) {
			var c *continuation
			if out, c, err = r.release(p); err != nil || c == nil {
				return gen, err
			}
			return r.replaceLog(k, *c, gen)
		})
	}
	if err != nil {
		return Result{}, fmt.Errorf("recover from member %s: %w", p.Survivor, err)
	}

	// A repeated plan ends the quarantine that a crash has left behind, but not one that began after the recovery.
	if out.Already {
		after, err := r.Extent()
		out.Unchanged = err == nil && after.Quarantine != nil
	}
	if out.Unchanged {
		return out, nil
	}

	names := make([]string, 0, len(p.GivesUp))
	for _, id := range p.GivesUp {
		names = append(names, roster.NameOf(id))
	}
	r.opts.Journal.Add(journal.Recovered{History: p.History.String(), Index: out.Last.Index, Lost: names})
	return out, nil
}

// done reports whether p was carried out on the disk that s describes.
func (p Plan) done(s Extent) bool {
	return s.Roster.History == p.History && s.Identity.ID == p.Survivor
}

// checkLost asks every member that p gives up, and whether those that are kept have a leader. roster is the one
// at the end of the log here.
func (r *Recoverer) checkLost(ctx context.Context, p Plan, roster membership.Roster) error {
	self := r.opts.Dir.Member().ID
	roster = r.opts.Located(roster)
	others := slices.DeleteFunc(idsOf(roster), func(id ident.MemberID) bool { return id == self })
	replies := r.opts.Probe(ctx, roster, others)
	var errs []error
	for _, x := range roster.Members {
		reply, ok := replies[x.ID]
		switch {
		case !ok:
		case slices.Contains(p.GivesUp, x.ID):
			errs = append(errs, &StillAnswersError{Name: x.Name, Addr: x.GRPCAddr})
		case reply.Leader != 0:
			errs = append(errs, &HasLeaderError{By: x.Name, Leader: roster.NameOf(reply.Leader)})
		}
	}
	return errors.Join(errs...)
}

// force appends p's entries and membership changes to the log, and the fact that the whole log is committed, in one frame.
// The replica is closed, so nothing else writes to the log. This is the last check for changes since the plan was
// made.
//
//  1. votes: a term above every one that a kept member knows, for this member
//  2. the frame, synced: the one commit point
//  3. empty entries up to the newest copy of a shard, which can be ahead of the log if it was fetched
func (r *Recoverer) force(p Plan, was lifecycle.Opening, log *wal.Log) (Result, error) {
	now, err := r.extent(was)
	if err != nil {
		return Result{}, err
	}
	next, err := r.prepare(p, now)
	if err != nil {
		return Result{}, err
	}
	newest, err := r.opts.Copies.Newest()
	if err != nil {
		return Result{}, fmt.Errorf("open the copies of shards: %w", err)
	}
	frame, err := r.vote(p, next)
	if err != nil {
		return Result{}, err
	}
	if err := log.Append([]wal.Frame{frame}, true); err != nil {
		return Result{}, err
	}
	err = pad(log, frame.HardState, newest)
	return Result{History: p.History, Last: next.Last, Index: log.LastIndex()}, err
}

// release is force for a quarantined replica, which gets a new log. It returns nil if p was carried out and
// only the quarantine is left.
func (r *Recoverer) release(p Plan) (Result, *continuation, error) {
	now, err := r.survivorExtent()
	if err != nil {
		return Result{}, nil, err
	}
	if p.done(now) {
		return Result{History: p.History, Last: p.end(), Already: true}, nil, nil
	}
	next, err := r.prepare(p, now)
	if err != nil {
		return Result{}, nil, err
	}
	newest, err := r.opts.Copies.Newest()
	if err != nil {
		return Result{}, nil, fmt.Errorf("open the copies of shards: %w", err)
	}
	frame, err := r.vote(p, next)
	c := &continuation{term: now.Term, last: next.added.After, frame: frame, end: max(frame.HardState.GetCommit(), newest)}
	return Result{History: p.History, Last: next.Last, Index: c.end}, c, err
}

// vote stores this member's vote for the term in which p is carried out, and returns the frame that does it.
func (r *Recoverer) vote(p Plan, now continued) (wal.Frame, error) {
	changes, err := membership.Recover(now.Roster, now.Conf, membership.Recovery{
		Survivor: p.Survivor, GivesUp: p.GivesUp, History: p.History, At: r.opts.Now().UnixMilli(),
	})
	if err != nil {
		return wal.Frame{}, err
	}
	term, last := max(p.Above, now.Term, now.Last.Term)+1, now.Last.Index
	frame := wal.Frame{HardState: &pb.HardState{Term: new(term), Vote: new(uint64(p.Survivor)), Commit: new(last + uint64(len(changes)))}}
	for i, c := range changes {
		data, err := proto.Marshal(c)
		if err != nil {
			return wal.Frame{}, fmt.Errorf("encode change %d: %w", i, err)
		}
		frame.Entries = append(frame.Entries, &pb.Entry{Type: pb.EntryConfChangeV2.Enum(), Term: new(term), Index: new(last + 1 + uint64(i)), Data: data})
	}
	if now.Features.Has(ident.CapApplied) {
		salvaged, err := r.opts.Copies.Salvage(last)
		if err != nil {
			return wal.Frame{}, fmt.Errorf("read the collections in the copies of shards: %w", err)
		}
		for _, data := range salvaged {
			index := frame.HardState.GetCommit() + 1
			frame.Entries = append(frame.Entries, &pb.Entry{Type: pb.EntryNormal.Enum(), Term: new(term), Index: new(index), Data: data})
			frame.HardState.Commit = new(index)
		}
	}
	if err := r.appendErasures(&frame, p.Erasures, now.LastWrite); err != nil {
		return wal.Frame{}, err
	}
	if now.Features.Has(ident.CapResend) {
		frame = reserveIndexes(frame, r.opts.ReservedIndexes)
	}

	// Another member's entries go in the same frame, so that a crash cannot leave them in the log without the recovery.
	frame.Entries = slices.Concat(now.added.Entries, frame.Entries)
	return frame, r.opts.Dir.SetVote(0, datadir.Vote{Term: term, Vote: uint64(p.Survivor)})
}
