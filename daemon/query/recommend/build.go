package recommend

import "math"

// This file bulk-loads a panel. With millions of users, most do not fit, and maintaining the queues and
// posting lists for each of them would cost several times as much as reading them.

// collect adds a user to a panel that is not indexed yet. It periodically drops the lowest-ranked users to
// bound memory use.
func (p *Panel) collect(h History) {
	m, ok := p.admit(h)
	if !ok {
		return
	}

	p.users = append(p.users, m)
	p.collected += len(m.Items)
	if most := p.limits.Entries + p.limits.reserve(); p.collected > most+most/4 {
		p.cutCollected()
	}
}

// cutCollected drops the collected users who fit in neither the panel nor its reserve.
func (p *Panel) cutCollected() {
	kept, entries := selectFirst(p.users, p.limits.Entries+p.limits.reserve(), itself)
	if kept == len(p.users) {
		return
	}

	p.floor = new(p.users[kept])
	clear(p.users[kept:])
	p.users = p.users[:kept]
	p.collected = entries
}

// Index prepares the panel to serve requests. It must be called exactly once.
func (p *Panel) Index() {
	p.cutCollected()
	p.users = append(make([]member, 0, withRoom(len(p.users))), p.users...)
	inside, _ := selectFirst(p.users, p.limits.Entries, itself)

	p.slots = make(map[User]uint32, len(p.users))
	slots := make([]uint32, len(p.users))
	for slot := range p.users {
		p.slots[p.users[slot].User] = uint32(slot)
		slots[slot] = uint32(slot)
	}
	p.inside.reset(slots[:inside:inside])
	p.reserve.reset(slots[inside:])

	p.index.build(p, p.users[:inside])
	p.indexed = true
	p.latest = math.MaxUint32
	p.findLatest()
}

func itself(m *member) *member { return m }

// selectFirst moves the top users whose interests fit in room to the front of all, in any order, directly
// followed by the next user. It returns their count and total entries. It uses quickselect, which takes
// linear time.
func selectFirst[T any](all []T, room int, memberOf func(*T) *member) (count, entries int) {
	for rest := all; len(rest) > 0; {
		// The middle element is a good pivot whether the input is random or was partitioned by an earlier
		// call.
		last := len(rest) - 1
		rest[last/2], rest[last] = rest[last], rest[last/2]
		pivot := memberOf(&rest[last])

		before, needed := 0, len(pivot.Items)
		for i := range last {
			if m := memberOf(&rest[i]); m.compare(pivot) < 0 {
				needed += len(m.Items)
				rest[i], rest[before] = rest[before], rest[i]
				before++
			}
		}
		rest[before], rest[last] = rest[last], rest[before]

		if entries+needed > room {
			rest = rest[:before]
			continue
		}
		count += before + 1
		entries += needed
		rest = rest[before+1:]
	}
	return count, entries
}
