package recommend

import (
	"cmp"
	"math"
	"slices"
)

// index is an inverted index from items to their users in the panel.
type index struct {
	// Numbers and aliases are both dense, and a request looks up thousands, which a map would make its largest cost.
	numbered, aliased itemTable

	lists [][]posting // the first user is at the end, where new ones arrive; lists[0] is empty
	free  []uint32    // positions in lists
}

// itemTable indexes either the numbered items or the aliased ones.
type itemTable struct {
	positions []uint32 // each item's position in index.lists; 0 if it has no users
	// counts holds each list's length, capped at manyUsers. Unlike the lists, it is small enough to stay in
	// the CPU cache.
	counts []uint8
}

const manyUsers = math.MaxUint8

// posting is a user of an item.
//
//	| rank 33 bits | slot 31 bits |
type posting uint64

func makePosting(slot uint32, items int, x Interest) posting {
	return posting(rankOf(items, x.Time)<<31 | uint64(slot))
}

func (x posting) slot() uint32 { return uint32(x) & (1<<31 - 1) }
func (x posting) time() uint32 { return uint32(x >> 31) }

// comparePostings is the order of a list.
func (p *Panel) comparePostings(a, b posting) int {
	if a>>31 != b>>31 {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(p.users[b.slot()].User, p.users[a.slot()].User)
}

// element returns an element of a slice, which it lengthens if necessary.
func element[T any](all *[]T, at uint32) *T {
	if lacking := int(at) + 1 - len(*all); lacking > 0 {
		*all = append(*all, make([]T, lacking)...)
	}
	return &(*all)[at]
}

// lookUp is element for readers. The result is 0 beyond the end of the slice.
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

// position returns where the position of an item's list is stored.
func (x *index) position(item uint32) *uint32 {
	table, at := x.tableOf(item)
	return element(&table.positions, at)
}

// usersOf returns the list of an item.
func (x *index) usersOf(item uint32) []posting {
	table, at := x.tableOf(item)
	return x.lists[lookUp(table.positions, at)]
}

// countOf returns the length of an item's list, or manyUsers if it is longer.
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
	const listBytes, postingBytes = 24, 10 // with unused capacity
	tables := x.numbered.bytes() + x.aliased.bytes() + 4*cap(x.free)
	return int64(listBytes*cap(x.lists) + postingBytes*entries + tables)
}

// build fills an empty index with users, whose slots are their places in the slice.
func (x *index) build(p *Panel, users []member) {
	// At first, the positions count the users of each item, so that each list is allocated once.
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

// withRoom returns the capacity for a large slice of this length, so that the first updates do not copy it.
func withRoom(length int) int { return length + length/16 }

// replace updates a user's postings from was to now, which usually differ by one item.
func (x *index) replace(p *Panel, slot uint32, was, now []Interest) {
	for i, j := 0, 0; i < len(was) || j < len(now); {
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
	if at < len(list)/2 { // Most users leave because they are the oldest ones.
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
