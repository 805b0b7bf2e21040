package recommend

import (
	"bytes"
	"iter"
	"slices"
)

// Member is a sampled user. It must not change once it is in a Cohort.
type Member struct {
	User  User
	Items []uint32 // the numbers of their last items, each once: at least one, and at most MaxItems
}

// Cohort is the sampled users, by ascending hash. It never changes, so requests can share it. The zero Cohort is empty.
//
// It may have an index from items to their users, which changes no result. The index need not be current: a cohort that is derived
// with With keeps it, and members that it does not have are read one by one.
type Cohort struct {
	members []*Member
	end     int // members from this place on do not count
	skip    int // the place of one more member that does not count; -1: none

	index  *index  // nil: none
	places []int16 // in members, of each member of the index; -1: it has changed or is gone
	fresh  []int16 // the places of the members that the index does not have
}

// index has the users of each item.
type index struct {
	members []*Member
	items   ordinals
	starts  []uint32 // in users, by ordinal, and the end of users
	users   []int16  // places in members
}

// With returns the cohort of members, which are at most MaxUsers+1, in order. Those that c has, too, should be the same pointers.
// The result keeps the slice.
func (c Cohort) With(members []*Member) Cohort {
	next := Cohort{members: members, end: len(members), skip: -1, index: c.index}
	var indexed []*Member
	if c.index != nil {
		indexed = c.index.members
	}
	next.places = slices.Repeat([]int16{-1}, len(indexed))
	at := 0
	for place, m := range members {
		for at < len(indexed) && indexed[at] != m && bytes.Compare(indexed[at].User[:], m.User[:]) <= 0 {
			at++
		}
		if at < len(indexed) && indexed[at] == m {
			next.places[at] = int16(place)
			at++
		} else {
			next.fresh = append(next.fresh, int16(place))
		}
	}
	return next
}

// Indexed returns c, which is a result of With, with a current index. That costs about as much as IndexCost requests without one.
func (c Cohort) Indexed() Cohort {
	total := 0
	for _, m := range c.members {
		total += len(m.Items)
	}
	x := &index{members: c.members, items: makeOrdinals(total), users: make([]int16, total)}
	all := make([]uint32, 0, total) // the ordinal of each item of each member
	for _, m := range c.members {
		for _, n := range m.Items {
			all = append(all, uint32(x.items.add(n)))
		}
	}
	// Popular items repeat, so a smaller table suffices, of which more stays in the processor's cache.
	numbers := x.items.numbers
	x.items, x.starts = makeOrdinals(len(numbers)), make([]uint32, len(numbers)+1)
	for _, n := range numbers {
		x.items.add(n)
	}
	for _, i := range all {
		x.starts[i]++
	}
	for i := range numbers {
		x.starts[i+1] += x.starts[i]
	}
	for place, m := range c.members { // each list is filled from its end, which leaves its start
		for _, i := range all[:len(m.Items)] {
			x.starts[i]--
			x.users[x.starts[i]] = int16(place)
		}
		all = all[len(m.Items):]
	}
	return Cohort{index: x}.With(c.members)
}

// IndexCost is about how many times as much it costs to index a member as to read it for one request.
const IndexCost = 8

// Unindexed returns the number of members that each request reads one by one.
func (c Cohort) Unindexed() int { return len(c.fresh) }

// Bytes returns about how much memory c takes, with its members.
func (c Cohort) Bytes() int64 {
	const member = 48 + 8 + 2 // with its pointer and its place
	size := 0
	for _, place := range c.fresh {
		size += member + 4*cap(c.members[place].Items)
	}
	if x := c.index; x != nil {
		size += (member+8)*len(x.members) + (2+4)*len(x.users) + 4*(len(x.starts)+len(x.items.numbers)+len(x.items.slots))
	}
	return int64(size)
}

// search returns the number of members before a user, and whether the next one is that user.
func (c Cohort) search(user User) (int, bool) {
	return slices.BinarySearchFunc(c.members[:c.end], user, func(m *Member, u User) int { return bytes.Compare(m.User[:], u[:]) })
}

// Without returns c without a user. It may be called once.
func (c Cohort) Without(user User) Cohort {
	if place, found := c.search(user); found {
		c.skip = place
	}
	return c
}

// First returns the first n members of c.
func (c Cohort) First(n int) Cohort {
	if 0 <= c.skip && c.skip < n {
		n++
	}
	c.end = min(c.end, n)
	return c
}

// until returns the members of c whose hashes are at most last.
func (c Cohort) until(last User) Cohort {
	place, found := c.search(last)
	c.end = place
	if found {
		c.end++
	}
	return c
}

// counts reports whether c has the member at a place, which may be -1.
func (c *Cohort) counts(place int) bool { return uint(place) < uint(c.end) && place != c.skip }

// All iterates over the members in order. Their places rise, but may have a gap.
func (c Cohort) All() iter.Seq2[int, *Member] {
	return func(yield func(int, *Member) bool) {
		for place, m := range c.members[:c.end] {
			if place != c.skip && !yield(place, m) {
				return
			}
		}
	}
}

// usersOf returns the places in x.members of the users of an item. x may be nil.
func (x *index) usersOf(n uint32) []int16 {
	if x == nil {
		return nil
	}
	i := x.items.find(n)
	if i < 0 {
		return nil
	}
	return x.users[x.starts[i]:x.starts[i+1]]
}

// overlap returns, by place, which items of s each member has, as bits; and how many members have each of them.
func (c *Cohort) overlap(s *Sample) (shared []uint64, with [MaxItems]int) {
	shared = make([]uint64, c.end)
	for i, n := range s.items {
		if s.find(n) != i {
			continue
		}
		for _, at := range c.index.usersOf(n) {
			if place := int(c.places[at]); c.counts(place) {
				shared[place] |= 1 << i
				with[i]++
			}
		}
	}
	for _, place := range c.fresh {
		if !c.counts(int(place)) {
			continue
		}
		for _, n := range c.members[place].Items {
			if i := s.find(n); i >= 0 {
				shared[place] |= 1 << i
				with[i]++
			}
		}
	}
	return shared, with
}

// census knows how many members of a cohort have each of some items.
type census struct {
	items *ordinals
	index *index
	more  []int32 // by ordinal: how many more members have the item than the index says
}

func (c *Cohort) census(items *ordinals) census {
	more := make([]int32, len(items.numbers))
	correct := func(m *Member, by int32) {
		for _, n := range m.Items {
			if i := items.find(n); i >= 0 {
				more[i] += by
			}
		}
	}
	for at, place := range c.places {
		if !c.counts(int(place)) {
			correct(c.index.members[at], -1)
		}
	}
	for _, place := range c.fresh {
		if c.counts(int(place)) {
			correct(c.members[place], 1)
		}
	}
	return census{items, c.index, more}
}

// users returns how many members have the item with an ordinal.
func (c *census) users(i int) uint32 {
	return uint32(int32(len(c.index.usersOf(c.items.numbers[i]))) + c.more[i])
}
