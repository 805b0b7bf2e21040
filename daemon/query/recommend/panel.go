package recommend

import (
	"cmp"
	"container/heap"
)

// Limits determines which users a Panel includes.
type Limits struct {
	Entries int // total over all users
	// Least is the minimum number of interests per user: 2, or 1 in a shard, since the user may have more in
	// other shards. Users with one interest rank last.
	Least int
}

// reserve returns the number of spare entries that a panel keeps in addition to l.Entries.
func (l Limits) reserve() int { return l.Entries/8 + MaxKept }

// Panel is the in-memory sample for collaborative filtering: the most recently active users, up to a limit on
// their total interests. Its contents depend only on each user's latest history. Concurrent reads are safe.
type Panel struct {
	limits Limits
	users  []member // by slot
	slots  map[User]uint32
	free   []uint32 // unused slots

	// inside holds the users that are used for scoring. reserve holds the next in line, who fill the space
	// freed by deletions.
	inside, reserve queue
	floor           *member // highest-ranked user dropped from the reserve, or nil

	// Until Index is called, the panel only collects users and counts their entries. The map, queues and
	// index are empty.
	indexed   bool
	collected int

	index   index
	numbers []uint32 // item numbers by alias - FirstAlias; 0 if there is no such item
	// successors holds the current numbers of items that were withdrawn and have returned, by their former numbers.
	successors []uint32

	latest      uint32 // time of the newest interest, excluding the reserve
	latestEnded bool   // latest may be too high
}

// member is a user in a Panel. Its Items slice is replaced rather than modified, so a Ranking can safely
// retain it.
type member struct {
	History
	time  uint32 // time of the newest interest
	place uint32 // position in its queue
}

func (m *member) rank() uint64 { return rankOf(len(m.Items), m.time) }

// rankOf returns the sort key for users, both in the panel and in posting lists. Users with several interests
// outrank users with one, and then more recent users rank higher. Callers break ties by lowest hash.
func rankOf(items int, time uint32) uint64 {
	if items > 1 {
		return 1<<32 | uint64(time)
	}
	return uint64(time)
}

func (m *member) compare(other *member) int {
	if order := cmp.Compare(other.rank(), m.rank()); order != 0 {
		return order
	}
	return cmp.Compare(m.User, other.User)
}

// NewPanel returns an empty panel. To load it, pass each user to Update once and then call Index.
func NewPanel(limits Limits) *Panel {
	p := &Panel{limits: limits}
	p.inside, p.reserve = queue{panel: p, sign: -1}, queue{panel: p, sign: 1}
	return p
}

// Update replaces users' histories, and removes users who have no items. The panel retains the item slices.
func (p *Panel) Update(histories ...History) {
	for _, h := range histories {
		if !p.indexed {
			p.collect(h)
			continue
		}
		p.set(h)
		p.balance()
	}
	if p.latestEnded {
		p.findLatest()
	}
}

// History returns user's latest history, or false if the panel has not kept it. The caller must not modify
// its items.
func (p *Panel) History(user User) (History, bool) {
	slot, known := p.slots[user]
	if !known {
		return History{}, false
	}
	return p.users[slot].History, true
}

// SetNumber maps alias to an item number, or to no item if number is 0.
func (p *Panel) SetNumber(alias, number uint32) {
	if alias < FirstAlias {
		*element(&p.successors, alias) = number
		return
	}
	*element(&p.numbers, alias-FirstAlias) = number
}

// number resolves an Interest's item to its number, or 0 if there is no such item.
func (p *Panel) number(item uint32) uint32 {
	if item >= FirstAlias {
		return lookUp(p.numbers, item-FirstAlias)
	}

	// This runs for every candidate of a feed, where cmp.Or costs as much as the rest of the function.
	if successor := lookUp(p.successors, item); successor != 0 {
		return successor
	}
	return item
}

// Exhausted reports whether the reserve has run out after users were dropped, in which case the panel may be
// missing users who would now fit.
func (p *Panel) Exhausted() bool { return p.floor != nil && p.reserve.Len() == 0 }

// Entries returns the number of interests used for scoring, which excludes the reserve.
func (p *Panel) Entries() int { return p.inside.entries }

// MostEntryBytes is the worst-case memory per entry, when every user and item has only two. Typical usage is
// a third of that.
const MostEntryBytes = 112

// Bytes returns the panel's approximate memory usage.
func (p *Panel) Bytes() int64 {
	const userBytes, entryBytes = 48 + 30, 9 // including map and queue overhead and unused capacity
	entries := p.inside.entries + p.reserve.entries
	return int64(userBytes*len(p.users)+entryBytes*entries+4*cap(p.numbers)+4*cap(p.successors)) + p.index.bytes(p.inside.entries)
}

// admit returns the member for h, or false if the user has too few interests or ranks below a user who was
// dropped.
func (p *Panel) admit(h History) (member, bool) {
	if len(h.Items) < p.limits.Least {
		return member{}, false
	}
	m := member{History: h, time: h.Items[0].Time}
	return m, p.floor == nil || m.compare(p.floor) < 0
}

func (p *Panel) set(h History) {
	next, stays := p.admit(h)
	var was []Interest // the user's currently indexed interests
	slot, known := p.slots[h.User]
	if known {
		was = p.leave(slot)
	}
	switch {
	case !stays && known:
		p.reindex(slot, was, nil)
		p.release(slot)
	case stays:
		if !known {
			slot = allocate(&p.users, &p.free)
			p.slots[h.User] = slot
		}
		p.users[slot] = next
		p.reindex(slot, was, p.enter(slot, p.reserve.Len() > 0 && p.reserve.root().compare(&next) < 0))
	}
}

// balance moves users between the queues until p.inside holds the highest-ranked users that fit.
func (p *Panel) balance() {
	move := func(slot uint32, reserved bool) {
		was := p.leave(slot)
		p.reindex(slot, was, p.enter(slot, reserved))
	}
	for p.inside.entries > p.limits.Entries {
		move(p.inside.slots[0], true)
	}
	for p.reserve.Len() > 0 && p.inside.entries+len(p.reserve.root().Items) <= p.limits.Entries {
		move(p.reserve.slots[0], false)
	}
	if most := p.limits.reserve(); p.reserve.entries > most+most/4 {
		p.cutReserve(most)
	}
}

// cutReserve drops the lowest-ranked users until the reserve holds at most the given number of entries.
func (p *Panel) cutReserve(entries int) {
	slots := p.reserve.slots
	kept, _ := selectFirst(slots, entries, func(slot *uint32) *member { return &p.users[*slot] })
	p.floor = new(p.users[slots[kept]])
	for _, slot := range slots[kept:] {
		p.release(slot)
	}
	p.reserve.reset(slots[:kept])
}

// allocate returns the index of an unused element in all, taking it from the free list if possible and
// appending one otherwise.
func allocate[T any](all *[]T, free *[]uint32) uint32 {
	if last := len(*free) - 1; last >= 0 {
		position := (*free)[last]
		*free = (*free)[:last]
		return position
	}

	var zero T
	*all = append(*all, zero)
	return uint32(len(*all) - 1)
}

func (p *Panel) release(slot uint32) {
	delete(p.slots, p.users[slot].User)
	p.users[slot], p.free = member{}, append(p.free, slot)
}

// enter adds a user to a queue and returns the interests to index for them.
func (p *Panel) enter(slot uint32, reserved bool) []Interest {
	if reserved {
		heap.Push(&p.reserve, slot)
		return nil
	}
	heap.Push(&p.inside, slot)
	return p.users[slot].Items
}

// leave removes a user from their queue and returns their indexed interests.
func (p *Panel) leave(slot uint32) []Interest {
	m := &p.users[slot]
	if p.reserve.has(slot) {
		heap.Remove(&p.reserve, int(m.place))
		return nil
	}
	heap.Remove(&p.inside, int(m.place))
	return m.Items
}

// reindex replaces a user's indexed interests.
func (p *Panel) reindex(slot uint32, was, now []Interest) {
	p.index.replace(p, slot, was, now)
	switch {
	case len(now) > 0 && now[0].Time >= p.latest:
		p.latest, p.latestEnded = now[0].Time, false
	case len(was) > 0 && was[0].Time == p.latest:
		p.latestEnded = true
	}
}

// findLatest lowers latest to the time of the newest interest.
func (p *Panel) findLatest() {
	bound := p.latest
	p.latest, p.latestEnded = 0, false
	for slot := 0; slot < len(p.users) && p.latest < bound; slot++ {
		if time := p.users[slot].time; time > p.latest && !p.reserve.has(uint32(slot)) {
			p.latest = time
		}
	}
}

// queue is a heap of users.
type queue struct {
	panel   *Panel
	sign    int // 1 puts the highest-ranked user at the root, -1 the lowest
	slots   []uint32
	entries int
}

// reset rebuilds the heap from slots.
func (q *queue) reset(slots []uint32) {
	q.slots = slots
	q.entries = 0
	for place := range slots {
		q.at(place).place = uint32(place)
		q.entries += len(q.at(place).Items)
	}
	heap.Init(q)
}

// has reports whether a user is in q.
func (q *queue) has(slot uint32) bool {
	place := int(q.panel.users[slot].place)
	return place < len(q.slots) && q.slots[place] == slot
}

func (q *queue) at(place int) *member { return &q.panel.users[q.slots[place]] }
func (q *queue) root() *member        { return q.at(0) }
func (q *queue) Len() int             { return len(q.slots) }
func (q *queue) Less(i, j int) bool   { return q.sign*q.at(i).compare(q.at(j)) < 0 }

func (q *queue) Swap(i, j int) {
	q.slots[i], q.slots[j] = q.slots[j], q.slots[i]
	q.at(i).place, q.at(j).place = uint32(i), uint32(j)
}

func (q *queue) Push(slot any) {
	last := len(q.slots)
	q.slots = append(q.slots, slot.(uint32))
	q.at(last).place = uint32(last)
	q.entries += len(q.at(last).Items)
}

func (q *queue) Pop() any {
	last := len(q.slots) - 1
	q.entries -= len(q.at(last).Items)
	q.slots = q.slots[:last]
	return nil
}
