package recommend

import (
	"cmp"
	"math"
	"slices"
)

// index is an inverted index from items to their users in the panel.
type index struct {
	// Numbers and aliases are both dense, so they index slices. A request looks up thousands of items, and
	// map lookups would dominate its cost.
	numbered, aliased itemTable

	lists [][]posting // in ascending rank order, so new postings go at the end; lists[0] is empty
	free  []uint32    // unused indexes in lists
}

// itemTable indexes either the numbered items or the aliased ones.
type itemTable struct {
	positions []uint32 // each item's position in index.lists; 0 if it has no users
	// counts holds each list's length, capped at manyUsers. Unlike the lists, it is small enough to stay in
	// the CPU cache.
	counts []uint8
}

const manyUsers = math.MaxUint8

// posting records one user's interest in an item.
//
//	| rank 33 bits | slot 31 bits |
type posting uint64

func makePosting(slot uint32, items int, x Interest) posting {
	return posting(rankOf(items, x.Time)<<31 | uint64(slot))
}

func (x posting) slot() uint32 { return uint32(x) & (1<<31 - 1) }
func (x posting) time() uint32 { return uint32(x >> 31) }

// comparePostings orders a posting list by ascending rank, then descending user hash.
func (p *Panel) comparePostings(a, b posting) int {
	if a>>31 != b>>31 {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(p.users[b.slot()].User, p.users[a.slot()].User)
}

// element returns a pointer to (*all)[at], growing the slice if necessary.
func element[T any](all *[]T, at uint32) *T {
	if lacking := int(at) + 1 - len(*all); lacking > 0 {
		*all = append(*all, make([]T, lacking)...)
	}
	return &(*all)[at]
}

// lookUp returns all[at], or 0 if at is out of range.
func lookUp[T uint8 | uint32](all []T, at uint32) T {
	if int(at) >= len(all) {
		return 0
	}
	return all[at]
}

// tableOf returns item's table and its position there.
func (x *index) tableOf(item uint32) (*itemTable, uint32) {
	if item < FirstAlias {
		return &x.numbered, item
	}
	return &x.aliased, item - FirstAlias
}

// position returns a pointer to item's index in x.lists, growing the table if necessary.
func (x *index) position(item uint32) *uint32 {
	table, at := x.tableOf(item)
	return element(&table.positions, at)
}

// usersOf returns item's posting list.
func (x *index) usersOf(item uint32) []posting {
	table, at := x.tableOf(item)
	return x.lists[lookUp(table.positions, at)]
}

// countOf returns the length of item's posting list, capped at manyUsers.
func (x *index) countOf(item uint32) uint8 {
	table, at := x.tableOf(item)
	return lookUp(table.counts, at)
}

func (x *index) setCount(item uint32, users int) {
	table, at := x.tableOf(item)
	*element(&table.counts, at) = uint8(min(users, manyUsers))
}

func (t *itemTable) bytes() int { return 4*cap(t.positions) + cap(t.counts) }

func (x *index) bytes(entries int) int64 {
	const listBytes, postingBytes = 24, 10 // including unused capacity
	tables := x.numbered.bytes() + x.aliased.bytes() + 4*cap(x.free)
	return int64(listBytes*cap(x.lists) + postingBytes*entries + tables)
}

// build fills an empty index from users, which is indexed by slot.
func (x *index) build(p *Panel, users []member) {
	// The first pass borrows positions to count each item's users, so that every list is allocated only once.
	lists := 1
	for i := range users {
		for _, interest := range users[i].Items {
			count := x.position(interest.Item)
			if *count == 0 {
				lists++
			}
			*count++
		}
	}

	x.lists = make([][]posting, 1, withRoom(lists))
	for _, table := range []*itemTable{&x.numbered, &x.aliased} {
		table.counts = make([]uint8, len(table.positions), cap(table.positions))
		for i, count := range table.positions {
			if count > 0 {
				table.counts[i] = uint8(min(count, manyUsers))
				table.positions[i] = uint32(len(x.lists))
				x.lists = append(x.lists, make([]posting, 0, count))
			}
		}
	}

	for slot := range users {
		interests := users[slot].Items
		for _, interest := range interests {
			list := &x.lists[*x.position(interest.Item)]
			*list = append(*list, makePosting(uint32(slot), len(interests), interest))
		}
	}
	for _, list := range x.lists {
		slices.SortFunc(list, p.comparePostings)
	}
}

// withRoom adds headroom to length, so that the first few appends to a large slice do not copy it.
func withRoom(length int) int { return length + length/16 }

// replace updates a user's postings from was to now, which usually differ by one item.
func (x *index) replace(p *Panel, slot uint32, was, now []Interest) {
	for i, j := 0, 0; i < len(was) || j < len(now); {
		// A posting's rank depends on whether the user has more than one item, so an unchanged interest is
		// reindexed when that changes.
		switch {
		case i < len(was) && j < len(now) && was[i] == now[j] && (len(was) > 1) == (len(now) > 1):
			i, j = i+1, j+1
		case j == len(now) || i < len(was) && was[i].Time > now[j].Time:
			x.remove(p, was[i].Item, makePosting(slot, len(was), was[i]))
			i++
		default:
			x.insert(p, now[j].Item, makePosting(slot, len(now), now[j]))
			j++
		}
	}
}

func (x *index) insert(p *Panel, item uint32, user posting) {
	position := x.position(item)
	if *position == 0 {
		*position = allocate(&x.lists, &x.free)
	}

	list := x.lists[*position]
	x.setCount(item, len(list)+1)

	// A new interest belongs near the end. An exponential search from there leaves the rest of a long list untouched.
	from, to := len(list), len(list)
	for step := 1; from > 0 && p.comparePostings(list[from-1], user) > 0; step *= 2 {
		to = from - 1
		from = max(from-step, 0)
	}
	at, _ := slices.BinarySearchFunc(list[from:to], user, p.comparePostings)
	x.lists[*position] = slices.Insert(list, from+at, user)
}

func (x *index) remove(p *Panel, item uint32, user posting) {
	position := x.position(item)
	list := x.lists[*position]
	x.setCount(item, len(list)-1)
	if len(list) == 1 {
		x.lists[*position] = nil
		x.free = append(x.free, *position)
		*position = 0
		return
	}

	at, _ := slices.BinarySearchFunc(list, user, p.comparePostings)
	if at < len(list)/2 { // Shift the shorter side. Evicted users are usually the oldest, at the front.
		copy(list[1:], list[:at])
		list = list[1:]
	} else {
		list = slices.Delete(list, at, at+1)
	}
	if len(list) < cap(list)/4 {
		list = slices.Clone(list)
	}
	x.lists[*position] = list
}
