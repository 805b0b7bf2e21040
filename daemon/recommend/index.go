package recommend

import (
	"cmp"
	"math/bits"
	"slices"
)

// index has all users of each item that are inside a panel.
type index struct {
	lists map[uint32][]posting // by Interest.Item; the first user is at the end, where new ones arrive
	// counts has the lengths of the lists, by countPlace. A request needs thousands, which a map would make its largest cost.
	counts []uint32
}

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

// countPlace interleaves numbers and aliases, which are both dense.
func countPlace(item uint32) uint32 { return bits.RotateLeft32(item, 1) }

// element returns an element of a slice, which it lengthens if necessary.
func element(all *[]uint32, at uint32) *uint32 {
	if lacking := int(at) + 1 - len(*all); lacking > 0 {
		*all = append(*all, make([]uint32, lacking)...)
	}
	return &(*all)[at]
}

func (x *index) bytes(entries int) int64 {
	const listBytes, postingBytes = 56, 10 // with unused capacity
	return int64(listBytes*len(x.lists) + postingBytes*entries + 4*cap(x.counts))
}

func (x *index) build(p *Panel) {
	items := 0
	for _, slot := range p.inside.slots {
		for _, interest := range p.users[slot].Items {
			count := element(&x.counts, countPlace(interest.Item))
			if *count == 0 {
				items++
			}
			*count++
		}
	}
	// All lists are filled in one array, from their ends, which leaves their starts in ends.
	all, ends, sum := make([]posting, p.inside.entries), make([]uint32, len(x.counts)), uint32(0)
	for place, count := range x.counts {
		sum += count
		ends[place] = sum
	}
	for _, slot := range p.inside.slots {
		interests := p.users[slot].Items
		for _, interest := range interests {
			end := &ends[countPlace(interest.Item)]
			*end--
			all[*end] = makePosting(slot, len(interests), interest)
		}
	}
	x.lists = make(map[uint32][]posting, items)
	for place, count := range x.counts {
		if count > 0 {
			list := slices.Clone(all[ends[place]:][:count]) // Otherwise the last unchanged list would keep the whole array.
			slices.SortFunc(list, p.comparePostings)
			x.lists[bits.RotateLeft32(uint32(place), -1)] = list
		}
	}
}

// replace changes the postings of a user from those of was to those of now. Usually the two differ in one item.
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
	list := x.lists[item]
	at := len(list)
	if at > 0 && p.comparePostings(list[at-1], user) > 0 {
		at, _ = slices.BinarySearchFunc(list, user, p.comparePostings)
	}
	x.lists[item] = slices.Insert(list, at, user)
	*element(&x.counts, countPlace(item))++
}

func (x *index) remove(p *Panel, item uint32, user posting) {
	list := x.lists[item]
	x.counts[countPlace(item)]--
	if len(list) == 1 {
		delete(x.lists, item)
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
	x.lists[item] = list
}
