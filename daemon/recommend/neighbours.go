package recommend

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// The items of a user are divided among the shards of a collection, so no panel of a shard can score alone. In each step, every panel
// returns its Part, and Neighbours.Add combines them:
//
//  1. The users of the given items, from which the neighbours are chosen.
//  2. How many items each neighbour has.
//  3. The highest score. The only panel of a replicated collection does not need this step.
//
// Members exchange Part and Neighbours as JSON: the names of their fields never change.

// Steps is the number of these steps.
const Steps = 3

// Request is what one panel is asked for.
type Request struct {
	Given []Given // the newest first
	// Requester is left out of the neighbours; nil: nobody is.
	Requester *User
	// Like asks for what goes with the given items at any time. Otherwise recent interests count more.
	Like bool
	// Own has the numbers of the items that do not count for the highest score, because the requester has them already.
	Own []uint32
}

// Given is an item of a Request.
type Given struct {
	Item uint32 // its number or its alias
	At   int64  // orders the items of all shards: the highest value comes first
	ID   string // for explanations; empty: they do not name the item
}

// Part is the result of one step in one panel.
type Part struct {
	Matches []Match `json:"matches,omitempty"`
	Latest  uint32  `json:"latest,omitempty"` // Unix time of the newest interest, in seconds
	Sizes   []byte  `json:"sizes,omitempty"`  // by neighbour
	Best    uint64  `json:"best,omitempty"`
}

// Match is a given item with its users.
type Match struct {
	At    int64  `json:"at"`
	ID    string `json:"id,omitempty"`
	Count uint32 `json:"count"` // of all its users
	// Newest has a record for each of the first perItem users, little-endian.
	//
	//	| user u64 | time u32 |
	Newest []byte `json:"newest,omitempty"`
}

// Neighbours are the users that have most in common with a request. The zero value is before the first step.
type Neighbours struct {
	Step int `json:"step"` // how many were added
	// Users has a record for each neighbour, little-endian. Bit k of shared is set if the neighbour is among the users of given item k.
	//
	//	| user u64 | overlap u32 | anchor u32 | shared u32 |
	Users   []byte   `json:"users,omitempty"`
	Weights []uint32 `json:"weights,omitempty"` // of each given item
	Latest  uint32   `json:"latest,omitempty"`
	Sizes   []byte   `json:"sizes,omitempty"`
	Best    uint64   `json:"best,omitempty"`

	ids []string // of each given item
}

const matchBytes, neighbourBytes = 12, 20

// neighbour is a record of Neighbours.Users.
type neighbour struct {
	user    User
	overlap uint32 // the sum of the weights of the shared items
	anchor  uint32 // the time of their interest in the newest shared item
	shared  uint32
}

func (x *neighbour) rank() uint64 { return uint64(x.overlap)<<32 | uint64(x.anchor) }

// Len returns the number of neighbours.
func (n *Neighbours) Len() int { return min(len(n.Users)/neighbourBytes, maxNeighbours) }

func (n *Neighbours) at(i int) neighbour {
	b, order := n.Users[i*neighbourBytes:], binary.LittleEndian
	return neighbour{User(order.Uint64(b)), order.Uint32(b[8:]), order.Uint32(b[12:]), order.Uint32(b[16:])}
}

// Step returns the part of the panel in the next step of n.
func (p *Panel) Step(r Request, n *Neighbours) (part Part) {
	switch n.Step {
	case 0:
		part.Latest = p.latest
		for _, given := range r.Given[:min(len(r.Given), MaxGiven)] {
			part.Matches = append(part.Matches, p.match(given, r.Requester))
		}
	case 1:
		for i := range n.Len() {
			part.Sizes = append(part.Sizes, byte(len(p.itemsOf(n.at(i).user))))
		}
	default:
		ranking := p.score(r, n)
		part.Best = ranking.best
		ranking.Release()
	}
	return part
}

func (p *Panel) match(given Given, requester *User) Match {
	list := p.index.usersOf(given.Item)
	newest := list[max(0, len(list)-perItem):]
	records := make([]byte, 0, len(newest)*matchBytes)
	for _, x := range newest {
		if user := p.users[x.slot()].User; requester == nil || user != *requester {
			records = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(records, uint64(user)), x.time())
		}
	}
	return Match{At: given.At, ID: given.ID, Count: uint32(len(list)), Newest: records}
}

// itemsOf returns the interests of a user who is inside the panel.
func (p *Panel) itemsOf(user User) []Interest {
	slot, known := p.slots[user]
	if !known || p.reserve.has(slot) {
		return nil
	}
	return p.users[slot].Items
}

// Add completes a step with the parts of all panels.
func (n *Neighbours) Add(parts ...Part) {
	var matches []Match
	if n.Step == 1 {
		n.Sizes = make([]byte, n.Len())
	}
	for _, part := range parts {
		matches, n.Latest, n.Best = append(matches, part.Matches...), max(n.Latest, part.Latest), max(n.Best, part.Best)
		for i, size := range part.Sizes[:min(len(part.Sizes), len(n.Sizes))] {
			n.Sizes[i] += min(size, math.MaxUint8-n.Sizes[i])
		}
	}
	if n.Step == 0 {
		slices.SortStableFunc(matches, func(a, b Match) int { return cmp.Compare(b.At, a.At) })
		n.choose(matches[:min(len(matches), MaxGiven)])
	}
	n.Step++
}

// choose finds the users with the highest overlap. An item counts the more, the newer it is and the fewer users it has.
func (n *Neighbours) choose(matches []Match) {
	total := 0
	for _, m := range matches {
		total += len(m.Newest) / matchBytes
	}
	var users ordinals[User]
	users.reset(total)
	all := make([]neighbour, total)
	for k, m := range matches {
		weight := uint32(1 << 24 / math.Sqrt(float64((uint64(m.Count)+fewUsers)*uint64(1+k))))
		n.Weights, n.ids = append(n.Weights, weight), append(n.ids, m.ID)
		for b := m.Newest; len(b) >= matchBytes; b = b[matchBytes:] {
			user := User(binary.LittleEndian.Uint64(b))
			x := &all[users.add(user)]
			if x.shared == 0 {
				x.user, x.anchor = user, binary.LittleEndian.Uint32(b[8:])
			}
			x.overlap, x.shared = x.overlap+weight, x.shared|1<<k
		}
	}
	best, order := firstNeighbours(all[:len(users.keys)]), binary.LittleEndian
	n.Users = make([]byte, 0, len(best)*neighbourBytes)
	for _, x := range best {
		n.Users = order.AppendUint64(n.Users, uint64(x.user))
		n.Users = order.AppendUint32(order.AppendUint32(order.AppendUint32(n.Users, x.overlap), x.anchor), x.shared)
	}
}

// firstNeighbours returns the first maxNeighbours of all: by overlap, by the newest anchor, and by hash.
func firstNeighbours(all []neighbour) []neighbour {
	// A heap of the highest ranks so far, inverted, so that the lowest is at the root.
	highest := slices.Repeat([]uint64{math.MaxUint64}, maxNeighbours)
	for i := range all {
		if inverted := ^all[i].rank(); inverted < highest[0] {
			highest[0] = inverted
			sink(highest, 0)
		}
	}
	all = slices.DeleteFunc(all, func(x neighbour) bool { return x.rank() < ^highest[0] })
	slices.SortFunc(all, func(a, b neighbour) int { return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.user, b.user)) })
	return all[:min(len(all), maxNeighbours)]
}

// Because returns the ids of the first given items among the result of Ranking.Reasons: at most MaxReasons.
func (n *Neighbours) Because(reasons []int) (ids []string) {
	for _, k := range reasons {
		if uint(k) < uint(len(n.ids)) && n.ids[k] != "" && len(ids) < MaxReasons {
			ids = append(ids, n.ids[k])
		}
	}
	return ids
}
