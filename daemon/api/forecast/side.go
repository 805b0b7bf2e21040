package forecast

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Up returns the voters that would store a write if pivot were the leader. A pivot that is not a member
// reaches all voters.
func (p Picture) Up(pivot string) []Member {
	return p.having(func(m Member) bool { return m.Voter && m.Stores && !p.Links.Apart(m.Name, pivot) })
}

// Side returns the quorum counts if pivot were the leader. Spare does not take shards into account.
func (p Picture) Side(pivot string) api.Quorum {
	p.Links = p.Links.distrusting(pivot)
	up := p.Up(pivot)
	voters := len(p.voters())
	q := api.Quorum{Voters: voters, Up: len(up), Needed: voters/2 + 1}

	// A quarantined voter may vote, but it does not serve, so the last sound one never counts as spare.
	sound := count(up, func(m Member) bool { return !m.Quarantined })
	inTime := count(up, func(m Member) bool { return m.InTime })
	electable := len(up)

	// After a failure, any of these voters may have the longest log, and must then win the election with the voters that it reaches.
	for _, candidate := range up {
		reached := count(up, func(m Member) bool { return !p.Links.Apart(m.Name, candidate.Name) })
		if candidate.InTime {
			reached = p.reliableWith(candidate.Name, up)
		}
		strangers := count(up, func(m Member) bool { return p.Strangers.Apart(m.Name, candidate.Name) })
		electable = min(electable, reached-strangers)
	}

	// Fully connected voters can also elect one of themselves, regardless of the others' logs.
	if electable < inTime {
		electable = max(electable, len(p.clique(up)))
	}

	q.Spare = max(min(sound-1, inTime-q.Needed, electable-q.Needed), 0)
	return q
}

// clique returns a subset of voters that all have reliable links to each other. It greedily drops the voter
// with the most bad links, so the result may not be the maximum clique.
func (p Picture) clique(voters []Member) []Member {
	clique := slices.DeleteFunc(slices.Clone(voters), func(m Member) bool { return !m.InTime })
	badLinks := func(m Member) int {
		return count(clique, func(other Member) bool {
			return p.Links.unreliable(m.Name, other.Name) || p.Strangers.Apart(m.Name, other.Name)
		})
	}

	for len(clique) > 0 {
		worst := slices.MaxFunc(clique, func(a, b Member) int { return cmp.Compare(badLinks(a), badLinks(b)) })
		if badLinks(worst) == 0 {
			break
		}
		clique = slices.DeleteFunc(clique, func(m Member) bool { return m == worst })
	}
	return clique
}

// reliableWith counts the members that pivot could rely on for writes.
func (p Picture) reliableWith(pivot string, members []Member) int {
	return count(members, func(m Member) bool { return m.InTime && !p.Links.unreliable(m.Name, pivot) })
}

func count(members []Member, has func(Member) bool) (n int) {
	for _, m := range members {
		if has(m) {
			n++
		}
	}
	return n
}

// Pivot returns the voter that the most voters can reach, or "" if no voter can store entries.
func (p Picture) Pivot() (pivot string) {
	most := 0
	for _, m := range p.voters() {
		if up := len(p.Up(m.Name)); m.Runs && up > most {
			pivot, most = m.Name, up
		}
	}
	return pivot
}

// canLead reports whether a member would commit writes as the leader.
func (p Picture) canLead(m Member) bool {
	return m.Voter && m.Stores && !m.Quarantined && len(p.Up(m.Name)) > len(p.voters())/2
}

// writers returns the members that would accept writes under leader.
func (p Picture) writers(leader Member) []string {
	if !p.canLead(leader) {
		return []string{}
	}
	return names(p.having(func(m Member) bool { return m.Serves && !m.Learner && p.Links.forwards(m.Name, leader.Name) }))
}

// Compare orders voters a and b by their suitability as leader, best first. It compares how many members
// would accept writes, then the voters' own health, and then their bad links. It returns 0 for a tie.
func (p Picture) Compare(a, b string) int {
	links := p.LiveLinks()
	doubt := func(name string) int {
		if p.member(name).Doubtful {
			return 1
		}
		return 0
	}

	return cmp.Or(
		cmp.Compare(len(p.writers(p.member(b))), len(p.writers(p.member(a)))),
		cmp.Compare(doubt(a), doubt(b)),
		cmp.Compare(len(links.Peers(a)), len(links.Peers(b))),
	)
}

// ranked returns the names of voters, the best leader first.
func (p Picture) ranked(voters []Member) []string {
	all := names(voters)
	slices.SortStableFunc(all, p.Compare)
	return all
}

// Successors returns the voters to which the leader can transfer its leadership, the best first. Even the best one may lack a majority.
func (p Picture) Successors() []string { return p.successorsIn(p) }

// successorsIn is like Successors, but ranks the voters by how well they would lead in later.
func (p Picture) successorsIn(later Picture) []string {
	successors := names(later.having(func(m Member) bool {
		return m.Voter && m.Stores && !m.Quarantined && m.Name != p.Leader && p.Links.forwards(p.Leader, m.Name)
	}))

	// Without the leader, both ends of a link look alike. Its own links show which of them is at fault.
	slices.SortStableFunc(successors, func(a, b string) int { return cmp.Or(later.Compare(a, b), p.Compare(a, b)) })
	return successors
}

// Relief returns the voter that the leader should transfer to because the leader's links are bad, or "" if it
// should stay. The target always has fewer bad links, so leadership stabilizes even if the fault was
// misattributed.
func (p Picture) Relief() string {
	links := p.LiveLinks().Where(func(l api.BadLink) bool { return p.isVoter(l.From) && p.isVoter(l.To) })
	blamed := links.Blame()
	if !slices.Contains(blamed, p.Leader) {
		return ""
	}

	// A single slow link is more often the follower's fault, and its other links carry too little traffic to
	// show that.
	pressing := links.Where(func(l api.BadLink) bool {
		return l.Broken() || l.NewFailure != "" || l.Failures > 0 || (l.Slow || l.Thin) && len(blamed) == 1
	})

	// A voter behind a slow link lags as long as the others commit without it. Raft would abort every
	// transfer to it, after blocking writes for an election timeout.
	lagging := links.Where(func(l api.BadLink) bool { return l.Slow }).Peers(p.Leader)
	successors := slices.DeleteFunc(p.Successors(), func(name string) bool { return slices.Contains(lagging, name) })
	if len(successors) == 0 {
		// The voter with the least delay has the best chance to catch up in time.
		successors = p.Successors()
		slices.SortStableFunc(successors, func(a, b string) int {
			return cmp.Compare(links.Of(a).Of(p.Leader).longestDelayMS(), links.Of(b).Of(p.Leader).longestDelayMS())
		})
	}

	for _, name := range successors {
		successor := p.member(name)
		better := len(pressing.Peers(name)) < len(pressing.Peers(p.Leader))
		harmless := len(p.writers(successor)) >= max(len(p.writers(p.member(p.Leader))), 1)
		if better && harmless && !successor.Doubtful {
			return name
		}
	}
	return ""
}
