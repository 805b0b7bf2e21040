package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Links is a list of faulty links, each in one direction. The same direction may appear more than once.
type Links []api.BadLink

// Where returns the links for which has returns true.
func (links Links) Where(has func(api.BadLink) bool) (found Links) {
	for _, l := range links {
		if has(l) {
			found = append(found, l)
		}
	}
	return found
}

// Of returns the links that begin or end at a member.
func (links Links) Of(member string) Links {
	return links.Where(func(l api.BadLink) bool { return l.Touches(member) })
}

// Ends returns the members at the ends of the links, sorted by name.
func (links Links) Ends() (ends []string) {
	for _, l := range links {
		ends = append(ends, l.From, l.To)
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

// Peers returns the members at the other end of member's links.
func (links Links) Peers(member string) []string {
	return slices.DeleteFunc(links.Of(member).Ends(), func(end string) bool { return end == member })
}

// Blame returns the member that all links have in common. If there is none, or if the links involve only two
// members, the fault cannot be located and Blame returns all ends. It ignores the members' order and roles.
func (links Links) Blame() []string {
	ends := links.Ends()
	if len(ends) <= 2 {
		return ends
	}

	for _, end := range ends {
		if len(links.Of(end)) == len(links) {
			return []string{end}
		}
	}
	return ends
}

// Blame applies Links.Blame to the links between voters or, if those are healthy, to the rest. A cluster may
// have many distant non-voters, whose links must not mask a faulty voter. They can still reveal which end of
// a single bad link is at fault.
func Blame(links Links, isVoter func(member string) bool) []string {
	if shared := links.Blame(); len(shared) == 1 {
		return shared
	}

	between := links.Where(func(l api.BadLink) bool { return isVoter(l.From) && isVoter(l.To) })
	if len(between) > 0 {
		return between.Blame()
	}
	return links.Blame()
}

// Answerable returns the members whose health the links count against. Links between voters are evaluated
// separately from the rest. A bad link with a single non-voter does not count against a voter, because writes
// do not depend on it.
func Answerable(links Links, isVoter func(member string) bool) []string {
	// A faulty voter also explains its bad links with non-voters.
	if shared := links.Blame(); len(shared) == 1 {
		return shared
	}

	between := func(l api.BadLink) bool { return isVoter(l.From) && isVoter(l.To) }
	others := links.Where(func(l api.BadLink) bool { return !between(l) }).Blame()
	if len(others) > 1 {
		others = slices.DeleteFunc(others, isVoter)
	}

	voters := links.Where(between).Blame()
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(voters, others))))
}

// Blamed returns the members that are to blame for the bad links.
func (p Picture) Blamed() []string { return Blame(p.LiveLinks(), p.isVoter) }

func (p Picture) isVoter(name string) bool { return p.member(name).Voter }

// LiveLinks returns the bad links between running members. A member that is down is not a link fault.
func (p Picture) LiveLinks() Links {
	runs := map[string]bool{}
	for _, m := range p.Members {
		runs[m.Name] = runs[m.Name] || m.Runs
	}
	return p.Links.Where(func(l api.BadLink) bool { return runs[l.From] && runs[l.To] })
}

// between reports whether has is true for a link between a and b, in either direction.
func (links Links) between(a, b string, has func(api.BadLink) bool) bool {
	return a != b && slices.ContainsFunc(links, func(l api.BadLink) bool { return l.Touches(a) && l.Touches(b) && has(l) })
}

// Apart reports whether Raft does not work between two members. It needs both directions.
func (links Links) Apart(a, b string) bool {
	return links.between(a, b, func(l api.BadLink) bool { return l.Down })
}

// unreliable reports whether writes could not rely on the link between two members.
func (links Links) unreliable(a, b string) bool {
	return links.between(a, b, func(l api.BadLink) bool { return l.Down || l.Failures > 0 || l.DelayMS >= LateMS })
}

// distrusting returns links, additionally marking as unreliable those that lose forwarded writes and do not
// touch leader. Such links are idle, so only small Raft messages are known to get through, and log entries
// may not.
func (links Links) distrusting(leader string) Links {
	links = slices.Clone(links)
	for i, l := range links {
		if l.NoForwarding && !l.Touches(leader) {
			links[i].DelayMS = max(l.DelayMS, LateMS)
		}
	}
	return links
}

// longestDelayMS returns the delay of the slowest of the links; 0 if none is known.
func (links Links) longestDelayMS() (longest float64) {
	for _, l := range links {
		longest = max(longest, l.DelayMS)
	}
	return longest
}

// forwards reports whether member can forward writes to leader and receive the resulting entries.
func (links Links) forwards(member, leader string) bool {
	refused := slices.ContainsFunc(links, func(l api.BadLink) bool { return l.From == member && l.To == leader && l.NoForwarding })
	return !refused && !links.Apart(member, leader)
}
