package recommend

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// A user's items are spread over a collection's shards, so no shard's panel can compute scores alone. Scoring
// takes three steps. In each, every panel returns a Part, and Neighbours.Add combines them:
//
//   - The first finds the users of the given items, from whom the neighbours are chosen.
//   - The second counts each neighbour's items.
//   - The third finds the highest score. A replicated collection has a single panel, and skips this step.
//
// Members exchange Part and Neighbours as JSON, so their field names must not change.

// Steps is the number of steps needed to build Neighbours.
const Steps = 3

// Request is a query to one panel.
type Request struct {
	Given []Given // newest first
	// Requester, if not nil, is excluded from the neighbours.
	Requester *User
	// Like requests items related to the given ones, regardless of time. Otherwise recent interests count
	// more, and scores that rest on few neighbours with little in common with the request count less.
	Like bool
	// Own lists the item numbers to ignore when finding the highest score, because the requester already has
	// them.
	Own []uint32
}

// Given is a seed item in a Request.
type Given struct {
	Item uint32 // its number or its alias
	At   int64  // sort key across shards, highest first
	ID   string // for explanations, which omit the item if it is empty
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
	Count uint32 `json:"count"` // total number of users
	// Newest lists the item's top perItem users, excluding the requester, as little-endian records.
	//
	//	| user u64 | time u32 |
	Newest []byte `json:"newest,omitempty"`
}

// Neighbours holds the users whose interests overlap most with a request. The zero value is ready for the
// first step.
type Neighbours struct {
	Step int `json:"step"` // number of completed steps
	// Users holds one little-endian record per neighbour. Bit k of shared is set if the neighbour was matched
	// through given item k.
	//
	//	| user u64 | overlap u32 | anchor u32 | shared u32 |
	Users   []byte   `json:"users,omitempty"`
	Weights []uint32 `json:"weights,omitempty"` // one per given item
	Latest  uint32   `json:"latest,omitempty"`
	Sizes   []byte   `json:"sizes,omitempty"`
	Best    uint64   `json:"best,omitempty"`
	// Since is the Given.At of the oldest given item that counts, across all shards. It is 0 if there are fewer
	// than MaxGiven.
	Since int64 `json:"since,omitempty"`
	// Fresh is the number of given items whose Given.At, in Unix milliseconds, is at most a day before Latest.
	Fresh int `json:"fresh,omitempty"`

	ids []string // one per given item
}

const matchBytes, neighbourBytes = 12, 20

// neighbour is a decoded record from Neighbours.Users.
type neighbour struct {
	user    User
	overlap uint32 // total weight of the shared items
	anchor  uint32 // the time of their interest in the newest shared item
	shared  uint32
	slot    uint32 // used only with a single panel; not serialized
}

func (x *neighbour) rank() uint64 { return uint64(x.overlap)<<32 | uint64(x.anchor) }

// Len returns the number of neighbours.
func (n *Neighbours) Len() int { return min(len(n.Users)/neighbourBytes, maxNeighbours) }

func (n *Neighbours) at(i int) neighbour {
	b, order := n.Users[i*neighbourBytes:], binary.LittleEndian
	return neighbour{user: User(order.Uint64(b)), overlap: order.Uint32(b[8:]), anchor: order.Uint32(b[12:]), shared: order.Uint32(b[16:])}
}

// Step returns p's contribution to the next step of n.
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
		ranking := p.votersOf(n)
		ranking.score(p, r, n)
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

// itemsOf returns user's interests, or nil if the user is unknown or in the reserve.
func (p *Panel) itemsOf(user User) []Interest {
	slot, known := p.slots[user]
	if !known || p.reserve.has(slot) {
		return nil
	}
	return p.users[slot].Items
}

// Add completes a step by merging the parts from all panels.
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

// choose finds the users with the highest overlap.
func (n *Neighbours) choose(matches []Match) {
	total := 0
	for _, m := range matches {
		total += len(m.Newest) / matchBytes
	}
	c := newCandidates(total)
	defer c.release()

	for k, m := range matches {
		weight := n.addGiven(m.ID, m.At, m.Count)
		for b := m.Newest; len(b) >= matchBytes; b = b[matchBytes:] {
			user := binary.LittleEndian.Uint64(b)
			c.share(user, binary.LittleEndian.Uint32(b[8:]), k, weight).user = User(user)
		}
	}
	finalists := c.finalists()
	slices.SortFunc(finalists, compareNeighbours)
	n.setUsers(finalists[:min(len(finalists), maxNeighbours)])
}

// votersAlone runs the first two steps for an unsharded panel, and returns a ranking with the neighbours as
// its voters. It finds the same neighbours as Step and Add, though not in the same order. It identifies the
// thousands of candidates by slot, and looks up only the finalists.
func (p *Panel) votersAlone(request Request, n *Neighbours) *Ranking {
	given := slices.Clone(request.Given[:min(len(request.Given), MaxGiven)])
	slices.SortStableFunc(given, func(a, b Given) int { return cmp.Compare(b.At, a.At) })
	var requester uint32
	hasRequester := false
	if request.Requester != nil {
		requester, hasRequester = p.slots[*request.Requester]
	}

	n.Latest = max(n.Latest, p.latest)

	c := newCandidates(len(given) * perItem)
	defer c.release()
	for k, item := range given {
		list := p.index.usersOf(item.Item)
		weight := n.addGiven(item.ID, item.At, uint32(len(list)))
		for _, x := range list[max(0, len(list)-perItem):] {
			if slot := x.slot(); slot != requester || !hasRequester {
				c.share(uint64(slot), x.time(), k, weight).slot = slot
			}
		}
	}

	finalists := c.finalists()
	for i := range finalists {
		finalists[i].user = p.users[finalists[i].slot].User
	}
	chosen := breakTies(finalists)
	n.setUsers(chosen)

	r := newRanking()
	n.Sizes = make([]byte, len(chosen))
	for i, x := range chosen {
		items := p.users[x.slot].Items
		n.Sizes[i] = byte(len(items))
		r.voters = append(r.voters, voter{neighbour: x, items: items})
	}
	n.Step = Steps - 1
	return r
}

// votersOf returns a ranking with the neighbours as its voters. REQUIRES: n has completed two steps.
func (p *Panel) votersOf(n *Neighbours) *Ranking {
	r := newRanking()
	for i := range min(len(n.Sizes), n.Len()) {
		x := n.at(i)
		r.voters = append(r.voters, voter{neighbour: x, items: p.itemsOf(x.user)})
	}
	return r
}

// addGiven records the next given item and returns its weight, which is higher for newer items and for items
// with fewer users. REQUIRES: n.Latest is final.
func (n *Neighbours) addGiven(id string, at int64, users uint32) uint32 {
	k := len(n.ids)
	weight := uint32(1 << 24 / math.Sqrt(float64((uint64(users)+fewUsers)*uint64(1+k))))
	n.Weights = append(n.Weights, weight)
	n.ids = append(n.ids, id)

	if len(n.ids) == MaxGiven {
		n.Since = at
	}
	if int64(n.Latest)-at/1000 <= day {
		n.Fresh++
	}
	return weight
}

// compareNeighbours orders users by descending overlap, then newest anchor, then hash.
func compareNeighbours(a, b neighbour) int {
	return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.user, b.user))
}

// setUsers encodes users into n.Users.
func (n *Neighbours) setUsers(users []neighbour) {
	order := binary.LittleEndian
	n.Users = make([]byte, 0, len(users)*neighbourBytes)
	for _, x := range users {
		n.Users = order.AppendUint64(n.Users, uint64(x.user))
		n.Users = order.AppendUint32(order.AppendUint32(order.AppendUint32(n.Users, x.overlap), x.anchor), x.shared)
	}
}

// Because converts reasons, a result of Ranking.Reasons, into at most MaxReasons item ids.
func (n *Neighbours) Because(reasons []int) (ids []string) {
	for _, k := range reasons {
		if uint(k) < uint(len(n.ids)) && n.ids[k] != "" && len(ids) < MaxReasons {
			ids = append(ids, n.ids[k])
		}
	}
	return ids
}
