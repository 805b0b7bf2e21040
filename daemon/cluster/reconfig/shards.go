package reconfig

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

const (
	// upToDate is how many entries a copy may be behind the leader's log to take the place of another one.
	upToDate = 1024
	// reportsWithin is how long a new leader waits for the members to report their copies before it believes that there is none.
	reportsWithin = 5 * time.Second
	// goneAfter is how long a member may be silent before a removal stops waiting for it, as a source or a target of copies.
	goneAfter = 5 * time.Second
	// leavingFor is how long the copies of a member move away after the last request to remove it.
	leavingFor = time.Hour
)

// Copies has the state of the copies of shards on all members. *copies.Manager implements it.
type Copies interface {
	// Holders returns the members that have reported a healthy copy of a shard, and how far it is.
	Holders(p shard.Placement, number int) []copies.Holder
	// Laggards returns the members whose copies hold the log back for too long.
	Laggards() []ident.MemberID
	// Offers reports whether a member has a restored copy of a shard, and waits for the placement to name it.
	Offers(member ident.MemberID, number int) bool
	// LongestLog returns the earliest entry after which the log of a member that responds begins.
	LongestLog(ctx context.Context) (ident.EntryID, error)
}

// ShardOptions say how the shards of a cluster are made.
type ShardOptions struct {
	Count int // 1 to shard.MaxCount
}

// Place makes the shards of the cluster, unless it has some. Its errors are those of Activate.
func (c *Coordinator) Place(ctx context.Context, o ShardOptions) error {
	if err := c.Activate(ctx, ident.CapShards); err != nil {
		return err
	}
	return c.prepare(ctx, func() (*Request, error) { return c.BeginPlace(o) })
}

// BeginPlace begins the second half of Place: the capability is active.
func (c *Coordinator) BeginPlace(o ShardOptions) (*Request, error) {
	return c.ask(&Request{patient: true, decide: func(v membership.View, _ *Change) (membership.Record, error) {
		if c.leader.shards.placement.Version > 0 {
			return membership.Record{}, nil
		}
		members, number := c.leader.shards.mayHold(v)
		p := shard.New(o.Count, members, number)
		return membership.Record{Placement: p.Encode(), Does: "placement"}, nil
	}})
}

// ResetShard lets a shard begin again with the writes that the logs still have, because all its copies are lost. dryRun: it only
// checks that. Errors: *api.NotFoundError, api.CodeStillAnswers, *membership.CapabilityMissingError.
func (c *Coordinator) ResetShard(ctx context.Context, number int, dryRun bool) (Change, error) {
	base, err := c.opts.Copies.LongestLog(ctx)
	if err != nil {
		return Change{}, err
	}
	// The checks come first, so that a refused reset does not activate the capability.
	checked, err := c.do(ctx, func() (*Request, error) { return c.BeginReset(number, base, true) })
	if err != nil || dryRun {
		return checked, err
	}
	if err := c.Activate(ctx, ident.CapReset); err != nil {
		return Change{}, err
	}
	return c.do(ctx, func() (*Request, error) { return c.BeginReset(number, base, false) })
}

// BeginReset begins the second half of ResetShard: the longest log begins after base, and the capability is active.
func (c *Coordinator) BeginReset(number int, base ident.EntryID, dryRun bool) (*Request, error) {
	return c.ask(&Request{patient: true, decide: func(v membership.View, out *Change) (membership.Record, error) {
		p := c.leader.shards.placement
		if number < 1 || number > len(p.Shards) {
			return membership.Record{}, &api.NotFoundError{What: "shard", Name: fmt.Sprint(number)}
		}
		if held := c.leader.shards.respond(v, number); len(held) > 0 {
			m, _ := v.Roster.Member(held[0].Member)
			p := api.NewProblem(api.CodeStillAnswers, fmt.Sprintf("the copy of shard %d on %s responds", number, m.Name))
			p.Try = "tidalctl shards"
			return membership.Record{}, p
		}
		if v.Now.Sub(v.Led) < reportsWithin {
			return membership.Record{}, &membership.ChangeInProgressError{Waits: "waits for the members to report their copies"}
		}
		if base.Index > p.Shards[number-1].Begin().Index {
			out.KeptAfter = base.Index
		}
		if dryRun {
			return membership.Record{}, errDryRun
		}
		return membership.Record{Placement: p.Reset(number, v.Self, base).Encode(), Does: fmt.Sprintf("shard %d begins again", number)}, nil
	}})
}

// shards decides which members hold copies of shards, while this member leads. Only Reconcile uses it.
type shards struct {
	placement shard.Placement // in force; zero: there are no shards
	since     uint64          // the last entry that this member had applied when it found the placement
	first     uint64          // the first entry from which the log can rebuild a shard
	copies    func(p shard.Placement, number int) []copies.Holder
	laggards  func() []ident.MemberID
	offers    func(member ident.MemberID, number int) bool
	// leaving are the members that are to be removed. Until then, their copies move to others.
	leaving map[ident.MemberID]time.Time
}

// follow takes over the placement in force, when this member has applied the given entry.
func (s *shards) follow(p shard.Placement, applied uint64) {
	if p.Version != s.placement.Version {
		s.placement, s.since = p, applied
	}
}

// mayHold returns the members that should hold copies of shards, and how many copies each shard should have. They are
// the voters and the non-voters that were asked to, but for those that are about to be removed, or are away. If too few
// are left, the latter stay: otherwise copies would be given up that nothing replaces. without counts as removed.
func (s *shards) mayHold(v membership.View, without ...ident.MemberID) (members []ident.MemberID, number int) {
	patience := v.Policy.RecopyAfter
	if s.evacuates(v) { // A move to or beside a silent member would not end before that member returns.
		patience = min(patience, goneAfter)
	}
	var away []ident.MemberID
	for _, m := range v.Roster.Members {
		if !s.keeps(v, m.ID) || slices.Contains(without, m.ID) {
			continue
		}
		if v.Silent(m.ID, patience) || s.away(v, m.ID) {
			away = append(away, m.ID)
		} else {
			members = append(members, m.ID)
		}
	}
	number = shard.Wanted(v.Policy.ShardCopies, len(members)+len(away))
	lacking := min(number-len(members), len(away)) // One copy is wanted even if no member is left.
	return append(members, away[:max(0, lacking)]...), number
}

// keeps reports whether a member may keep copies: it is in the roster, has a role for them, and is not about to be removed.
func (s *shards) keeps(v membership.View, id ident.MemberID) bool {
	m, ok := v.Roster.Member(id)
	return ok && m.MayHoldShards() && !v.Now.Before(s.leaving[id])
}

// evacuates reports whether a shard is placed on a member that may not keep it, and can be copied or rebuilt elsewhere.
func (s *shards) evacuates(v membership.View) bool {
	for i, x := range s.placement.Shards {
		if slices.ContainsFunc(x.Members, func(id ident.MemberID) bool { return !s.keeps(v, id) }) && (s.inLog(i+1) || len(s.respond(v, i+1)) > 0) {
			return true
		}
	}
	return false
}

// inLog reports whether the log has all writes of a shard, so that a member can rebuild it.
func (s *shards) inLog(number int) bool {
	return s.first <= s.placement.Shards[number-1].Begin().Index+1
}

// away reports whether other members should hold the copies of a member, because it holds the log back for too long or has long
// stored no entries. A member that stores none and has no copies gets none, because they would hold the log back again.
func (s *shards) away(v membership.View, id ident.MemberID) bool {
	if s.placement.Version == 0 {
		return false
	}

	seen := v.Seen[id]
	stalls := id != v.Self && (!seen.Active || seen.Stalled > 0)
	stallsLong := seen.Stalled > 0 && seen.Stalled >= v.Policy.RecopyAfter
	holdsNone := len(s.placement.HeldBy(id)) == 0
	return slices.Contains(s.laggards(), id) || stallsLong || stalls && holdsNone
}

// next returns the record by which the copies get closer to where they should be, or an empty one. It depends only on the
// placement in force and on what the members report, so a new leader continues.
func (s *shards) next(v membership.View) membership.Record {
	members, number := s.mayHold(v)
	if s.placement.Version == 0 || len(members) == 0 {
		return membership.Record{}
	}
	held := make([][]ident.MemberID, len(s.placement.Shards))
	ready := make([][]ident.MemberID, len(held))
	for i, x := range s.placement.Shards {
		held[i] = x.Members
		for _, h := range s.respond(v, i+1) {
			// It was up to date when it was reported, and has stored everything that is no longer in the log. Its member
			// knows the placement: before, it may have deleted the copy since it was reported.
			if h.Applied >= s.since && h.Applied+upToDate >= h.Last && h.Durable+1 >= s.first {
				ready[i] = append(ready[i], h.Member)
			}
		}
	}
	target := shard.Place(held, members, number)
	next, changed := s.placement.Next(target, func(n int, m ident.MemberID) bool { return slices.Contains(ready[n-1], m) })
	if !changed && v.Now.Sub(v.Led) >= reportsWithin {
		next, changed = s.placement.Rebuild(target, func(n int) bool {
			return len(s.respond(v, n)) == 0 && s.inLog(n)
		})
	}
	if !changed {
		return s.acceptOffer(v)
	}
	return membership.Record{Placement: next.Encode(), Does: "copies of shards move"}
}

// acceptOffer returns the record that gives a shard without copies to a member that has restored it, or an empty one.
func (s *shards) acceptOffer(v membership.View) membership.Record {
	for i, x := range s.placement.Shards {
		if len(s.respond(v, i+1)) > 0 {
			continue
		}
		for _, m := range v.Roster.Members {
			if m.MayHoldShards() && !slices.Contains(x.Members, m.ID) && s.offers(m.ID, i+1) {
				return membership.Record{Placement: s.placement.With(i+1, m.ID).Encode(), Does: fmt.Sprintf("shard %d is restored on %s", i+1, m.Name)}
			}
		}
	}
	return membership.Record{}
}

// respond returns the healthy copies of a shard whose members respond.
func (s *shards) respond(v membership.View, number int) []copies.Holder {
	return slices.DeleteFunc(s.copies(s.placement, number), func(h copies.Holder) bool { return h.Member != v.Self && !v.Seen[h.Member].Active })
}

// departure is what the removal of members means for their copies of shards.
type departure struct {
	move []int // the shards whose copies move to other members first
	// stuck is set if the removal gives up a copy that responds, because only a silent member could take it over.
	stuck bool
}

// departure decides what a removal of members waits for. It never waits for a silent member: such a member sends no copy, so
// the others replace its copies just as well after its removal, and it takes none.
func (s *shards) departure(v membership.View, ids []ident.MemberID) (d departure) {
	gone := func(id ident.MemberID) bool { return v.Silent(id, goneAfter) }
	holders, number := s.mayHold(v, ids...)
	short := len(slices.DeleteFunc(holders, gone)) < number
	for i, x := range s.placement.Shards {
		leaving := slices.DeleteFunc(slices.Clone(x.Members), func(id ident.MemberID) bool { return !slices.Contains(ids, id) })
		sources := s.respond(v, i+1)
		switch {
		case len(leaving) == 0, len(sources) == 0:
		case len(slices.DeleteFunc(leaving, gone)) == 0:
		case short && slices.ContainsFunc(sources, func(h copies.Holder) bool { return !slices.Contains(ids, h.Member) }):
			d.stuck = true
		default:
			d.move = append(d.move, i+1)
		}
	}
	return d
}

// checks returns votes, the rules for the voters, with the rule that the shard replicas can move.
func (d departure) checks(votes []membership.Check) []membership.Check {
	if !d.stuck {
		return votes
	}

	votes = slices.DeleteFunc(votes, func(c membership.Check) bool { return c.Code == membership.GateRest })
	return append(votes, membership.Check{
		Code: membership.GateRest, Overridable: true,
		Detail: "the member responds, but the members that would take over its shards do not; remove or replace them first",
	})
}

// inform returns v with the reports in observed. It replaces their shards with the leader's current knowledge, because a
// replica can be lost while a request waits.
func (s *shards) inform(v membership.View, observed forecast.Picture) membership.View {
	observed.Shards = nil
	for i, x := range s.placement.Shards {
		number := i + 1
		held := forecast.Shard{Number: number, InLog: s.inLog(number)}
		for _, id := range x.Members {
			held.Assigned = append(held.Assigned, v.Roster.NameOf(id))
		}
		for _, h := range s.respond(v, number) {
			held.Holders = append(held.Holders, v.Roster.NameOf(h.Member))
		}
		observed.Shards = append(observed.Shards, held)
	}

	v.Observed = observed
	return v
}

// ShardsMovingError refuses the removal of a member whose copies of shards are on their way to other members.
type ShardsMovingError struct {
	Name   string
	Shards []int
}

func (e *ShardsMovingError) Error() string {
	return fmt.Sprintf("%s still holds copies of %s, which move to other members first; repeat the command to continue", e.Name, shard.Names(e.Shards))
}

// Problem implements api.ClientError.
func (e *ShardsMovingError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeShardsMoving, e.Error())
	p.Try = "tidalctl shards"
	return p
}
