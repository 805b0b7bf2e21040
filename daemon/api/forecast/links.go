package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Links are the directions of links that do not work as they should. One direction may be there several times.
type Links []api.BadLink

// Where returns the links that have a property.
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

// Ends returns the members at the ends of the links, in the order of their names.
func (links Links) Ends() (ends []string) {
	for _, l := range links {
		ends = append(ends, l.From, l.To)
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

// Peers returns the members with which a member has any of the links.
func (links Links) Peers(member string) []string {
	return slices.DeleteFunc(links.Of(member).Ends(), func(end string) bool { return end == member })
}

// Blame returns the member that all links share. If there is none, or if the links join only two members, nothing shows which end is
// at fault, and it returns all ends. Position and role decide nothing.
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

// Blame is Links.Blame for the links between voters or, if those work, for the others. A cluster may have many distant non-voters,
// and their links must not hide a voter that is at fault. They can still show which end of a single link that is.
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

// Answerable returns the members whose condition the links count against. It blames the links between voters and the others apart from
// each other. A voter does not answer for its link with a single non-voter, because writes do not depend on that link.
func Answerable(links Links, isVoter func(member string) bool) []string {
	// The non-voters see a voter that is at fault too, and are no further cause then.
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

// LiveLinks returns the links between members that run. The absence of the others is no fault of a link.
func (p Picture) LiveLinks() Links {
	runs := map[string]bool{}
	for _, m := range p.Members {
		runs[m.Name] = runs[m.Name] || m.Runs
	}
	return p.Links.Where(func(l api.BadLink) bool { return runs[l.From] && runs[l.To] })
}

// between reports whether either direction between two members has a property.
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

// distrusting returns the links with those made unreliable that lose forwarded writes and do not touch the leader. Only the small
// messages of an idle link show that they carry Raft, so entries may not pass either.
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

// forwards reports whether the writes of a member get to the leader, and the member gets their entries.
func (links Links) forwards(member, leader string) bool {
	refused := slices.ContainsFunc(links, func(l api.BadLink) bool { return l.From == member && l.To == leader && l.NoForwarding })
	return !refused && !links.Apart(member, leader)
}
