package recommend

import (
	"cmp"
	"container/heap"
	"slices"
)

// Limits say which users a Panel has.
type Limits struct {
	Entries int // of all users together
	// Least is the number of interests that a user needs: 2, or 1 in a shard, which does not know the items of the others.
	// Users with one interest come after all others.
	Least int
}

// Panel has the newest users, as far as their interests fit. It depends only on the last history that it was given of each user.
// Its readers may run concurrently with each other.
type Panel struct {
	limits Limits
	users  []member // by slot
	slots  map[User]uint32
	free   []uint32 // slots

	// inside has the users that count. reserve has the next ones, which take the room that deletions leave.
	inside, reserve queue
	floor           *member // the first user that was dropped from the reserve; nil: none was

	index   index
	indexed bool
	numbers []uint32 // of the items, by alias - FirstAlias; 0: there is no such item

	latest      uint32 // the time of the newest interest inside
	latestEnded bool   // latest may be too high
}

// member is a user of a Panel. Its items are replaced and never changed, so a Ranking can keep them.
type member struct {
	History
	rank     uint64 // see rankOf
	place    uint32 // in its queue
	reserved bool
}

// rankOf orders users, and the users of an item. The highest rank comes first, and then the lowest hash.
func rankOf(items int, time uint32) uint64 {
	if items > 1 {
		return 1<<32 | uint64(time)
	}
	return uint64(time)
}

func (m *member) compare(other *member) int {
	return cmp.Or(cmp.Compare(other.rank, m.rank), cmp.Compare(m.User, other.User))
}

// NewPanel returns an empty panel. Give it all users with Update, and then call Index.
func NewPanel(limits Limits) *Panel {
	p := &Panel{limits: limits, slots: map[User]uint32{}}
	p.inside, p.reserve = queue{panel: p, sign: -1}, queue{panel: p, sign: 1}
	return p
}

// Index makes the panel ready for requests. Sorting each list once is much faster than keeping it sorted while users arrive in any order.
func (p *Panel) Index() {
	p.index.build(p)
	p.indexed, p.latest = true, 1<<32-1
	p.findLatest()
}

// Update replaces the histories of users. A user without items leaves. The panel keeps the slices of items.
func (p *Panel) Update(histories ...History) {
	for _, h := range histories {
		p.set(h)
		p.balance()
	}
	if p.latestEnded {
		p.findLatest()
	}
}

// SetNumber makes an alias stand for the item with a number; 0: for none.
func (p *Panel) SetNumber(alias, number uint32) { *element(&p.numbers, alias-FirstAlias) = number }

// number returns that of an item in an Interest; 0: there is no such item.
func (p *Panel) number(item uint32) uint32 {
	if item < FirstAlias {
		return item
	}
	if at := int(item - FirstAlias); at < len(p.numbers) {
		return p.numbers[at]
	}
	return 0
}

// Exhausted reports that the panel has used up its reserve, so that it may lack users for whom it has room.
func (p *Panel) Exhausted() bool { return p.floor != nil && p.reserve.Len() == 0 }

// Entries returns the number of interests that count.
func (p *Panel) Entries() int { return p.inside.entries }

// MostEntryBytes is the memory of an entry if each user and each item has only two. Usually it takes a third of that.
const MostEntryBytes = 112

// Bytes returns about how much memory the panel takes.
func (p *Panel) Bytes() int64 {
	const userBytes, entryBytes = 48 + 28, 9 // with their parts of the map and of a queue, and with unused capacity
	entries := p.inside.entries + p.reserve.entries
	return int64(userBytes*len(p.users)+entryBytes*entries+4*cap(p.numbers)) + p.index.bytes(p.inside.entries)
}

func (p *Panel) set(h History) {
	next := member{History: h}
	stays := len(h.Items) >= p.limits.Least
	if stays {
		next.rank = rankOf(len(h.Items), h.Items[0].Time)
		stays = p.floor == nil || next.compare(p.floor) < 0
	}
	var was []Interest // in the index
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
			slot = p.allocate(h.User)
		}
		p.users[slot] = next
		p.reindex(slot, was, p.enter(slot, p.reserve.Len() > 0 && p.reserve.root().compare(&next) < 0))
	}
}

// balance moves users between the queues, until inside has the first ones that fit.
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
	if most := p.limits.Entries/8 + MaxKept; p.reserve.entries > most+most/4 {
		p.cutReserve(most)
	}
}

// cutReserve drops the last users of the reserve, until it has at most so many entries.
func (p *Panel) cutReserve(entries int) {
	q := &p.reserve
	slices.SortFunc(q.slots, func(a, b uint32) int { return p.users[a].compare(&p.users[b]) }) // A sorted slice is a heap.
	for place, slot := range q.slots {
		p.users[slot].place = uint32(place)
	}
	var floor member
	for q.entries > entries {
		slot := q.slots[q.Len()-1]
		floor = member{History: History{User: p.users[slot].User}, rank: p.users[slot].rank}
		p.leave(slot)
		p.release(slot)
	}
	p.floor = &floor
}

func (p *Panel) allocate(user User) (slot uint32) {
	if last := len(p.free) - 1; last >= 0 {
		slot, p.free = p.free[last], p.free[:last]
	} else {
		slot, p.users = uint32(len(p.users)), append(p.users, member{})
	}
	p.slots[user] = slot
	return slot
}

func (p *Panel) release(slot uint32) {
	delete(p.slots, p.users[slot].User)
	p.users[slot], p.free = member{}, append(p.free, slot)
}

// enter adds a user to a queue, and returns the items that the index must have of them.
func (p *Panel) enter(slot uint32, reserved bool) []Interest {
	p.users[slot].reserved = reserved
	if reserved {
		heap.Push(&p.reserve, slot)
		return nil
	}
	heap.Push(&p.inside, slot)
	return p.users[slot].Items
}

// leave removes a user from their queue, and returns the items that the index has of them.
func (p *Panel) leave(slot uint32) []Interest {
	m := &p.users[slot]
	if m.reserved {
		heap.Remove(&p.reserve, int(m.place))
		return nil
	}
	heap.Remove(&p.inside, int(m.place))
	return m.Items
}

// reindex replaces the items that the index has of a user.
func (p *Panel) reindex(slot uint32, was, now []Interest) {
	if !p.indexed {
		return
	}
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
	for i := 0; i < len(p.users) && p.latest < bound; i++ {
		if m := &p.users[i]; !m.reserved {
			p.latest = max(p.latest, uint32(m.rank))
		}
	}
}

// queue is a heap of users.
type queue struct {
	panel   *Panel
	sign    int // 1: the first user is at the root; -1: the last one
	slots   []uint32
	entries int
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
