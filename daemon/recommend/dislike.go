package recommend

import (
	"bytes"
	"math/bits"
	"slices"
)

// FallPercent is the most that an item can lose of its score because it is similar to disliked ones.
const FallPercent = 90

// Averse is a sampled user who is interested in items that the requesting user dislikes.
type Averse struct {
	User  User   `json:"User"`
	Items uint64 `json:"Items"` // how many of them, from 1
}

// Aversion says which users of a sample are interested in the disliked items.
type Aversion struct {
	Users   []Averse `json:"Users"`   // by ascending hash
	Sampled int      `json:"Sampled"` // all users of the sample
	Last    User     `json:"Last"`    // of the sample
}

// Aversion finds the users of c who are interested in the items of s, which are the disliked ones.
func (s *Sample) Aversion(c Cohort) *Aversion {
	a := &Aversion{}
	shared, _ := c.overlap(s)
	for place, m := range c.All() {
		a.Sampled, a.Last = a.Sampled+1, m.User
		if shared[place] != 0 {
			a.Users = append(a.Users, Averse{User: m.User, Items: uint64(bits.OnesCount64(shared[place]))})
		}
	}
	return a
}

// AversionOf combines the averse users of all shards, for the sample from which Combine has found n.
func (n *Neighbours) AversionOf(users []Averse) *Aversion {
	a := &Aversion{Sampled: n.sampled, Last: n.Last}
	slices.SortFunc(users, func(x, y Averse) int { return bytes.Compare(x.User[:], y.User[:]) })
	for _, u := range users {
		switch last := len(a.Users) - 1; {
		case bytes.Compare(u.User[:], n.Last[:]) > 0:
		case last >= 0 && a.Users[last].User == u.User:
			a.Users[last].Items += u.Items
		default:
			a.Users = append(a.Users, u)
		}
	}
	return a
}

// Falls says how similar items are to disliked ones: the more, the more disliked items their users have compared with all
// users. An item that everybody likes is thus not similar. With nil, no item falls.
type Falls struct {
	mean, most uint64   // of the disliked items of a sampled user, times One
	items      ordinals // of the averse users; no other item falls
	all        census   // of items, in the whole sample
	disliked   []uint32 // for each item, the sum of Averse.Items over its users
}

// Falls finds the items of c that are similar to disliked ones; nil if no item can fall.
func (a *Aversion) Falls(c Cohort) *Falls {
	f := &Falls{}
	for _, u := range a.Users {
		f.mean, f.most = f.mean+u.Items*One, max(f.most, u.Items*One)
	}
	f.mean /= uint64(max(a.Sampled, 1))
	if f.most <= f.mean {
		return nil
	}
	c = c.until(a.Last)
	averse := func(yield func(*Member, uint32) bool) {
		rest := a.Users
		for _, m := range c.All() {
			for ; len(rest) > 0 && bytes.Compare(rest[0].User[:], m.User[:]) <= 0; rest = rest[1:] {
				if rest[0].User == m.User && !yield(m, uint32(rest[0].Items)) {
					return
				}
			}
		}
	}
	most := 0
	for m := range averse {
		most += len(m.Items)
	}
	f.items, f.disliked = makeOrdinals(most), make([]uint32, most)
	for m, disliked := range averse {
		for _, n := range m.Items {
			f.disliked[f.items.add(n)] += disliked
		}
	}
	f.all = c.census(&f.items)
	return f
}

// Lower returns what is left of a score of the item with this number.
func (f *Falls) Lower(number uint32, score uint64) uint64 {
	if f == nil {
		return score
	}
	i := f.items.find(number)
	if i < 0 {
		return score
	}
	mean := uint64(f.disliked[i]) * One / uint64(f.all.users(i)+1) // one more, because a single user is little evidence
	if mean <= f.mean {
		return score
	}
	return score - score*(mean-f.mean)/(f.most-f.mean)*FallPercent/100
}
