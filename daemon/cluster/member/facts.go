package member

import (
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// recordRoles returns an observer for the roles of the replica, which records what changes from each role to the next.
// It stores in sawElection whether the member has seen the election of its latest leader.
func recordRoles(to *journal.Journal, book *AddressBook, sawElection *atomic.Bool) func(consensus.Role, api.Succession) {
	var seen roles
	return func(now consensus.Role, why api.Succession) {
		for _, f := range seen.next(now, why, book.Roster().NameOf) {
			if elected, ok := f.(journal.LeaderElected); ok {
				sawElection.Store(!elected.Earlier)
			}
			to.Add(f)
		}
	}
}

// roles is what a member remembers of the roles that its replica has had since the start.
type roles struct {
	last     consensus.Role
	led      uint64 // the last term in which it knew a leader
	electing uint64 // the last term that it saw begin without one
}

// next returns the events for a change to the role now, whose leader leads for the reason why. During a pre-vote a replica
// still counts as a follower.
func (r *roles) next(now consensus.Role, why api.Succession, name func(ident.MemberID) string) []journal.Fact {
	was := r.last
	r.last = now

	var facts []journal.Fact
	if was.Leader != 0 && now.Leader == 0 {
		facts = append(facts, journal.LeaderLost{
			Term: was.Term, ID: was.Leader, Name: name(was.Leader), Own: was.State == raft.StateLeader, Superseded: now.Term > was.Term,
		})
	}
	if was.Term != 0 && now.Term != was.Term && now.Leader == 0 {
		r.electing = now.Term
		facts = append(facts, journal.TermRaised{Term: now.Term, Was: was.Term})
	}
	if before, after := part(was.State), part(now.State); before != after {
		facts = append(facts, journal.StateChanged{Term: now.Term, State: after, Was: before})
	}
	if now.Leader == 0 || now.Leader == was.Leader && now.Term == was.Term {
		return facts
	}

	// A member that knew the leader of an older term has seen the change, even if no candidate has asked for its vote.
	witnessed := now.State == raft.StateLeader || r.electing == now.Term || r.led != 0
	earlier := now.Term == r.led || !witnessed
	r.led = now.Term

	elected := journal.LeaderElected{
		Term: now.Term, ID: now.Leader, Name: name(now.Leader), Earlier: earlier,
		Reason: why.Reason, Op: why.Op, Cause: why.Cause,
	}
	if why.Former != 0 {
		elected.Former = name(ident.MemberID(why.Former))
	}
	return append(facts, elected)
}

// part is a replica's part in a term.
func part(s raft.StateType) string {
	switch s {
	case raft.StateLeader:
		return "leader"
	case raft.StateCandidate:
		return "candidate"
	}
	return "follower"
}

// rosters remembers the last roster of which a member has recorded the events. It is safe for concurrent use.
type rosters struct {
	mu   sync.Mutex
	last membership.Roster
}

// record records a roster that is newer than the last one. A snapshot takes a member back to an older one, from which it catches up again.
//
// The versions up to old are from before the start of this process. A member applies those when it catches up, and their changes would
// look as if they happened now.
func (r *rosters) record(to *journal.Journal, now membership.Roster, old uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	was := r.last
	repeated := now.History == was.History && now.Version <= was.Version
	outdated := now.History == was.History && was.Version != 0 && now.Version < old
	if repeated || outdated {
		return
	}
	r.last = now

	f := journal.RosterApplied{Version: now.Version, Members: make([]string, 0, len(now.Members)), NonVoters: []string{}}
	for _, x := range now.Members {
		f.Members = append(f.Members, x.Name)
		if x.Role == membership.RoleNonVoter {
			f.NonVoters = append(f.NonVoters, x.Name)
		}
	}

	// A rolling restart renews its drain every few seconds, which must not fill the journal.
	onlyDrainsChanged := slices.Equal(was.Members, now.Members) && !slices.Equal(was.Drains, now.Drains)
	if !onlyDrainsChanged {
		to.Add(f)
	}
	if was.Version < old { // One step may span several versions.
		return
	}

	for _, f := range rosterFacts(was, now) {
		to.Add(f)
	}
}

// rosterFacts returns the events for a roster that follows was; none for the first roster that a member has.
func rosterFacts(was, now membership.Roster) []journal.Fact {
	if was.Version == 0 {
		return nil
	}
	var facts []journal.Fact
	for _, x := range now.Members {
		before, known := was.Member(x.ID)
		switch {
		case !known:
			f := journal.MemberAdded{ID: x.ID, Name: x.Name, Version: now.Version, Role: x.Role.String()}
			if old, ok := was.Named(x.Name); ok {
				f.Replaces = old.ID
			}
			facts = append(facts, f)
		case before.Role != membership.RoleNonVoter && x.Role == membership.RoleNonVoter:
			facts = append(facts, journal.MemberDemoted{ID: x.ID, Name: x.Name, Version: now.Version})
		case before.Role != membership.RoleVoter && x.Role == membership.RoleVoter:
			facts = append(facts, journal.MemberPromoted{ID: x.ID, Name: x.Name, Version: now.Version})
		}
		if known && (before.GRPCAddr != x.GRPCAddr || before.HTTPAddr != x.HTTPAddr) {
			facts = append(facts, journal.AddressChanged{ID: x.ID, Name: x.Name, Version: now.Version, GRPCAddr: x.GRPCAddr, HTTPAddr: x.HTTPAddr})
		}
	}
	for _, x := range was.Members {
		if _, still := now.Member(x.ID); still {
			continue
		}
		if t, _ := now.Tombstone(x.ID); t.Expired {
			facts = append(facts, journal.LearnerExpired{ID: x.ID, Name: x.Name, Version: now.Version})
		} else {
			_, isReplaced := now.Named(x.Name)
			facts = append(facts, journal.MemberRemoved{ID: x.ID, Name: x.Name, Version: now.Version, Replaced: isReplaced})
		}
	}
	return append(facts, drainFacts(was, now)...)
}

// drainFacts returns the events for the drains that have begun or ended between two rosters.
func drainFacts(was, now membership.Roster) (facts []journal.Fact) {
	isIn := func(r membership.Roster, d membership.Drain) bool {
		other, found := r.OwnDrain(d)
		return found && other.Since == d.Since
	}

	for _, d := range was.Drains {
		if m, isMember := now.Member(d.Member); isMember && !isIn(now, d) {
			facts = append(facts, journal.DrainEnded{
				ID: m.ID, Name: m.Name, SinceMS: d.Since, UntilMS: d.Until, Owner: was.Describe(d).Who(), Restarted: m.BootEpoch > d.BootEpoch,
			})
		}
	}
	for _, d := range now.Drains {
		if !isIn(was, d) {
			facts = append(facts, journal.MemberDrained{ID: d.Member, Name: now.NameOf(d.Member), SinceMS: d.Since, By: now.Describe(d).Who(), Reason: d.Reason})
		}
	}
	return facts
}

// troubleFact returns the event for a change of the condition of a member.
func troubleFact(r membership.Roster, c progress.Change) journal.Fact {
	if c.Over {
		return journal.TroubleEnded{
			ID: c.Member, Name: r.NameOf(c.Member), Boot: c.Boot, Number: c.Number, ByPeer: c.ByPeer,
			Condition: c.Condition, Stage: c.Stage, DurationMS: c.DurationMS, Times: c.Times, Several: c.Several, CalmMS: c.CalmMS,
		}
	}

	peers := []string{}
	for _, m := range r.Members {
		if slices.Contains(c.Peers, m.ID.String()) {
			peers = append(peers, m.Name)
		}
	}
	return journal.TroubleBegun{
		ID: c.Member, Name: r.NameOf(c.Member), Boot: c.Boot, Number: c.Number, ByPeer: c.ByPeer,
		Condition: c.Condition, Stage: c.Stage, TookMS: int64(c.TookMS), Peers: peers,
	}
}
