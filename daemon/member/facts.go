package member

import (
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/journal"
	"github.com/tidaldb/tidal/daemon/membership"
)

// recordRoles returns an observer for the roles of the replica, which records what changes from each role to the next.
func recordRoles(to *journal.Journal, book *AddressBook) func(consensus.Role) {
	var was consensus.Role
	return func(now consensus.Role) {
		for _, f := range roleFacts(was, now, book.Roster().NameOf) {
			to.Add(f)
		}
		was = now
	}
}

// roleFacts returns the events for a change from was to now. During a pre-vote a replica still counts as a follower.
func roleFacts(was, now consensus.Role, name func(ident.MemberID) string) []journal.Fact {
	var facts []journal.Fact
	if was.Leader != 0 && now.Leader == 0 {
		facts = append(facts, journal.LeaderLost{Term: was.Term, ID: was.Leader, Name: name(was.Leader)})
	}
	if was.Term != 0 && now.Term != was.Term && now.Leader == 0 {
		facts = append(facts, journal.TermRaised{Term: now.Term, Was: was.Term})
	}
	if before, after := part(was.State), part(now.State); before != after {
		facts = append(facts, journal.StateChanged{Term: now.Term, State: after, Was: before})
	}
	if now.Leader != 0 && (now.Leader != was.Leader || now.Term != was.Term) {
		facts = append(facts, journal.LeaderElected{Term: now.Term, ID: now.Leader, Name: name(now.Leader)})
	}
	return facts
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

// recordRoster records a roster that differs from the one before, was.
func recordRoster(to *journal.Journal, was, now membership.Roster) {
	if was.Version == now.Version {
		return
	}
	f := journal.RosterApplied{Version: now.Version, Members: make([]string, 0, len(now.Members)), NonVoters: []string{}}
	for _, x := range now.Members {
		f.Members = append(f.Members, x.Name)
		if x.Role == membership.RoleNonVoter {
			f.NonVoters = append(f.NonVoters, x.Name)
		}
	}
	to.Add(f)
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
			facts = append(facts, journal.MemberRemoved{ID: x.ID, Name: x.Name, Version: now.Version})
		}
	}
	return facts
}
