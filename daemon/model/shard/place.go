package shard

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// DefaultCopies returns the number of copies of each shard in a cluster with so many voters: one more than the number of
// members that the log can lose, but at least 2 and at most 3.
func DefaultCopies(voters int) int {
	return max(2, min((voters-1)/2+1, 3))
}

// Wanted returns how many copies each shard should have. setting is what an operator has chosen; 0: nothing.
func Wanted(setting, voters int) int {
	return min(cmp.Or(setting, DefaultCopies(voters)), max(voters, 1))
}

// Place returns the members that should hold each shard, given those that do. Each shard gets the given number of
// copies, or one on each member if there are fewer; the numbers of copies on any two members differ by at most one.
// Copies that exist stay as far as that allows.
func Place(now [][]ident.MemberID, members []ident.MemberID, copies int) [][]ident.MemberID {
	members = slices.Sorted(slices.Values(members))
	copies = min(copies, len(members))
	held := make([][]ident.MemberID, len(now))
	load := map[ident.MemberID]int{}
	for i := range now {
		for _, m := range now[i] {
			if slices.Contains(members, m) {
				held[i] = append(held[i], m)
				load[m]++
			}
		}
	}
	// The members with most copies get the larger shares.
	quota := map[ident.MemberID]int{}
	byLoad := slices.SortedStableFunc(slices.Values(members), func(a, b ident.MemberID) int { return cmp.Compare(load[b], load[a]) })
	for i, m := range byLoad {
		quota[m] = len(now) * copies / len(members)
		if i < len(now)*copies%len(members) {
			quota[m]++
		}
	}
	remove := func(shard int, m ident.MemberID) {
		i := slices.Index(held[shard], m)
		held[shard] = slices.Delete(held[shard], i, i+1)
		load[m]--
	}
	add := func(shard int, m ident.MemberID) {
		held[shard] = append(held[shard], m)
		load[m]++
	}
	for i := range held { // first the copies that are too many for their shard: those of members with the largest excess
		for len(held[i]) > copies {
			remove(i, slices.MaxFunc(held[i], func(a, b ident.MemberID) int { return cmp.Compare(load[a]-quota[a], load[b]-quota[b]) }))
		}
	}
	for _, m := range members {
		for i := len(held) - 1; load[m] > quota[m]; i-- {
			if slices.Contains(held[i], m) {
				remove(i, m)
			}
		}
	}
	for i := range held {
		for len(held[i]) < copies {
			free := func(m ident.MemberID) bool { return load[m] < quota[m] }
			if j := slices.IndexFunc(members, func(m ident.MemberID) bool { return free(m) && !slices.Contains(held[i], m) }); j >= 0 {
				add(i, members[j])
				continue
			}
			// All members with room hold this shard already. One of them takes a shard of another member, which takes
			// this one. There is such a shard, because the member with room has at most as many copies.
			// A copy that is only planned moves at no cost.
			planned := func(shard int, m ident.MemberID) bool { return !slices.Contains(now[shard], m) }
			other, from, to := swap(held, i, members, free, planned)
			remove(other, from)
			add(other, to)
			add(i, from)
		}
	}
	for i := range held {
		slices.Sort(held[i])
	}
	return held
}

// swap returns another shard whose copy can move from a member that does not hold shard to a member with room. It prefers
// planned copies.
func swap(held [][]ident.MemberID, shard int, members []ident.MemberID, free func(ident.MemberID) bool, planned func(int, ident.MemberID) bool) (other int, from, to ident.MemberID) {
	for _, taker := range members {
		for _, giver := range members {
			if !free(taker) || slices.Contains(held[shard], giver) {
				continue
			}
			for i := range held {
				switch {
				case !slices.Contains(held[i], giver) || slices.Contains(held[i], taker):
				case planned(i, giver):
					return i, giver, taker
				case from == 0:
					other, from, to = i, giver, taker
				}
			}
		}
	}
	return other, from, to
}

// Next returns the placement after p on the way to target, the members that should hold each shard; false: there is
// nothing to change now. ready reports copies that can take the place of others: they have everything that the log may
// have dropped, and their member responds.
//
// A shard gives up copies only when all that stay are ready. Each member fetches one copy at a time, first those of the
// shards with the fewest ready copies.
func (p Placement) Next(target [][]ident.MemberID, ready func(number int, m ident.MemberID) bool) (Placement, bool) {
	next := p
	next.Version++
	next.Shards = slices.Clone(p.Shards)
	changed := false
	sources := make([]int, len(p.Shards)) // how many copies of each shard are ready
	fetches := map[ident.MemberID]bool{}  // members with a copy to fetch
	for i, s := range p.Shards {
		var others []ident.MemberID
		for _, m := range s.Members {
			if ready(i+1, m) {
				sources[i]++
			} else {
				others = append(others, m)
			}
		}
		for _, m := range others {
			fetches[m] = fetches[m] || sources[i] > 0
		}
	}
	byNeed := make([]int, len(p.Shards))
	for i := range byNeed {
		byNeed[i] = i
	}
	slices.SortStableFunc(byNeed, func(a, b int) int { return cmp.Compare(sources[a], sources[b]) })
	for _, i := range byNeed {
		now, want := p.Shards[i].Members, target[i]
		if sources[i] == 0 || slices.Equal(now, want) {
			continue
		}
		if !slices.ContainsFunc(want, func(m ident.MemberID) bool { return !slices.Contains(now, m) || !ready(i+1, m) }) {
			next.Shards[i].Members, changed = want, true
			continue
		}
		for _, m := range want {
			if !slices.Contains(now, m) && !fetches[m] {
				now = append(slices.Clip(now), m)
				fetches[m], changed = true, true
			}
		}
		next.Shards[i].Members = slices.Sorted(slices.Values(now))
	}
	return next, changed
}

// With returns the placement after p in which a shard has a copy on one more member.
func (p Placement) With(number int, m ident.MemberID) Placement {
	p.Version++
	p.Shards = slices.Clone(p.Shards)
	s := &p.Shards[number-1]
	s.Members = slices.Sorted(slices.Values(append(slices.Clip(s.Members), m)))
	return p
}

// Rebuild returns the placement after p in which each shard for which lost is true gets a member of its target, unless it has
// one already; false: there is nothing to change. The member makes its copy from the log.
func (p Placement) Rebuild(target [][]ident.MemberID, lost func(number int) bool) (Placement, bool) {
	next := p
	next.Version++
	next.Shards = slices.Clone(p.Shards)
	changed := false
	for i, s := range p.Shards {
		if lost(i+1) && !slices.ContainsFunc(target[i], func(m ident.MemberID) bool { return slices.Contains(s.Members, m) }) {
			next.Shards[i].Members = slices.Sorted(slices.Values(append(slices.Clip(s.Members), target[i][0])))
			changed = true
		}
	}
	return next, changed
}
