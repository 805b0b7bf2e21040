package recommend

import (
	"bytes"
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

// Add adds the next user of the sample, with items as for Sample.Add. s has the disliked items.
func (a *Aversion) Add(s *Sample, user User, items []uint32) {
	a.Sampled, a.Last = a.Sampled+1, user
	x := Averse{User: user}
	for shared := s.count(items); shared != 0; shared &= shared - 1 {
		x.Items++
	}
	if x.Items > 0 {
		a.Users = append(a.Users, x)
	}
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
	rest       []Averse // the users that Add has not seen yet
	last       User
	mean, most uint64 // of the disliked items of a sampled user, times One
	items      map[uint32]fall
}

type fall struct{ users, disliked uint32 }

// Falls returns an empty Falls, to which the users of the sample are to be added; nil if no item can fall.
func (a *Aversion) Falls() *Falls {
	f := &Falls{rest: a.Users, last: a.Last, items: map[uint32]fall{}}
	for _, u := range a.Users {
		f.mean, f.most = f.mean+u.Items*One, max(f.most, u.Items*One)
	}
	if f.mean /= uint64(max(a.Sampled, 1)); f.most <= f.mean {
		return nil
	}
	return f
}

// Add adds the next user, by ascending hash, with items as for Sample.Add.
func (f *Falls) Add(user User, items []uint32) {
	if bytes.Compare(user[:], f.last[:]) > 0 {
		return
	}
	var disliked uint32
	for ; len(f.rest) > 0 && bytes.Compare(f.rest[0].User[:], user[:]) <= 0; f.rest = f.rest[1:] {
		if f.rest[0].User == user {
			disliked = uint32(f.rest[0].Items)
		}
	}
	for _, n := range items {
		x := f.items[n]
		f.items[n] = fall{x.users + 1, x.disliked + disliked}
	}
}

// Lower returns what is left of a score of the item with this number.
func (f *Falls) Lower(number uint32, score uint64) uint64 {
	if f == nil {
		return score
	}
	x := f.items[number]
	mean := uint64(x.disliked) * One / uint64(x.users+1) // one more, because a single user is little evidence
	if mean <= f.mean {
		return score
	}
	return score - score*(mean-f.mean)/(f.most-f.mean)*FallPercent/100
}
