package recommend

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// The items of a user are divided among the shards of a collection, so no shard can find similar users alone:
//
//  1. Each shard returns its Overlap, and Combine finds the Neighbours.
//  2. Each shard scores its items of the neighbours and returns the highest score, for Neighbours.Best.
//  3. Each shard ranks its items.
//
// Members exchange Overlap and Neighbours as JSON: the names of their fields never change.

// User is the hash of a user, which is the same in all shards.
type User = [16]byte

// Overlap is what the first MaxUsers users of a shard have in common with the requesting one.
type Overlap struct {
	// Items has the ids of the items with which the users were compared; an id is empty if explanations do not name it.
	Items []string `json:"Items"`
	// Users has a record for each user, by ascending hash. Bit i of shared is set if the user interacted with Items[i].
	//
	//	| hash 16 bytes | number of items u8 | shared uvarint |
	Users []byte `json:"Users"`
}

// Overlap compares the users of a shard with the items of s. All ids in the result are empty.
func (s *Sample) Overlap(c Cohort) Overlap {
	o := Overlap{Items: make([]string, len(s.items))}
	shared, _ := c.overlap(s)
	o.Users = slices.Grow(o.Users, len(shared)*(len(User{})+8))
	for place, m := range c.All() {
		o.Users = binary.AppendUvarint(append(append(o.Users, m.User[:]...), byte(len(m.Items))), shared[place])
	}
	return o
}

// cursor reads Overlap.Users.
type cursor struct {
	rest   []byte
	user   []byte // nil: the records have ended, or the next one is invalid
	items  int
	shared uint64
}

func (c *cursor) next() {
	const size = len(User{})
	if c.user = nil; len(c.rest) <= size || c.rest[size] == 0 {
		return
	}
	if shared, n := binary.Uvarint(c.rest[size+1:]); n > 0 {
		*c = cursor{rest: c.rest[size+1+n:], user: c.rest[:size], items: int(c.rest[size]), shared: shared}
	}
}

// Neighbours are the users that are most similar over all shards.
type Neighbours struct {
	Users []Neighbour `json:"Users"` // the most similar one first, at most MaxSimilar
	Last  User        `json:"Last"`  // of the sample
	Best  uint64      `json:"Best"`  // the highest Ranking.Best of all shards

	// The items of the requesting user. Item i of shard s has the place i·shards + s, so newer ones come first.
	ids    []string
	rarity []uint64

	sampled int // users
}

// Neighbour is a similar user.
type Neighbour struct {
	User       User   `json:"User"`
	Similarity uint64 `json:"Similarity"`

	items  int
	shared []int // places of the items in common
}

// Combine returns the most similar of the first MaxUsers users of all shards together, without Best.
func Combine(shards []Overlap) (n Neighbours) {
	n.ids = make([]string, MaxItems*len(shards))
	with := make([]int, len(n.ids))
	cursors := make([]cursor, len(shards))
	for s, o := range shards {
		cursors[s].rest = o.Users
		cursors[s].next()
		for i, id := range o.Items[:min(len(o.Items), MaxItems)] {
			n.ids[i*len(shards)+s] = id
		}
	}
	for range MaxUsers {
		u, ok := nextUser(cursors)
		if !ok {
			break
		}
		for _, place := range u.shared {
			with[place]++
		}
		n.sampled++
		if n.Last = u.User; len(u.shared) > 0 {
			n.Users = append(n.Users, u)
		}
	}
	for _, users := range with {
		n.rarity = append(n.rarity, rarity(users))
	}
	for i, u := range n.Users {
		var sum uint64
		for _, place := range u.shared {
			sum += n.rarity[place]
		}
		n.Users[i].Similarity = similarity(sum, u.items)
	}
	slices.SortFunc(n.Users, func(a, b Neighbour) int {
		return cmp.Or(cmp.Compare(b.Similarity, a.Similarity), bytes.Compare(a.User[:], b.User[:]))
	})
	n.Users = n.Users[:min(len(n.Users), MaxSimilar)]
	return n
}

// nextUser reads the user with the lowest hash from all shards; false: there is none.
func nextUser(cursors []cursor) (u Neighbour, ok bool) {
	for _, c := range cursors {
		if c.user != nil && (!ok || bytes.Compare(c.user, u.User[:]) < 0) {
			u.User, ok = User(c.user), true
		}
	}
	for s := range cursors {
		if c := &cursors[s]; bytes.Equal(c.user, u.User[:]) {
			u.items += c.items
			for rest := c.shared; rest != 0; rest &= rest - 1 {
				u.shared = append(u.shared, bits.TrailingZeros64(rest)*len(cursors)+s)
			}
			c.next()
		}
	}
	return u, ok
}

// RankShard is Rank for one shard, in which n.Users[i] has items[i]. Only a sample from ForItems needs c.
func (s *Sample) RankShard(n *Neighbours, items [][]uint32, c Cohort) *Ranking {
	r := &Ranking{}
	for i := range items {
		r.similar = append(r.similar, sampled{items: items[i], similarity: n.Users[i].Similarity})
	}
	s.score(r, c.until(n.Last))
	r.scale(n.Best)
	return r
}

// UsersOf returns the places in Neighbours.Users of those who interacted with an item, in a ranking from RankShard.
func (r *Ranking) UsersOf(number uint32) (users []int) {
	for i, u := range r.similar {
		if slices.Contains(u.items, number) {
			users = append(users, i)
		}
	}
	return users
}

// Because is Ranking.Because for the result of Combine. users is from Ranking.UsersOf, for the item with this id.
func (n *Neighbours) Because(id string, users []int) (ids []string) {
	share := make([]uint64, len(n.ids))
	for i, u := range n.Users {
		if !slices.Contains(users, i) {
			continue
		}
		for _, place := range u.shared {
			if n.ids[place] != id {
				share[place] += u.Similarity * n.rarity[place] >> 12
			}
		}
	}
	for _, place := range reasons(share) {
		if n.ids[place] != "" {
			ids = append(ids, n.ids[place])
		}
	}
	return ids
}
