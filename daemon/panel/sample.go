package panel

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// maxMembers is one more than is sampled, because the requesting user may be one of them.
	maxMembers = recommend.MaxUsers + 1
	// maxExamined bounds the users that are read for a sample. Those who have shown no interest in any item are not part of it.
	maxExamined = 8 * recommend.MaxUsers
)

// sample is the first users of a collection at one revision of its store. It does not change once it is made.
type sample struct {
	generations []uint32
	users       []*examined // by ascending hash: at most maxExamined, of whom at most maxMembers have items
	ended       bool        // no user follows
	cohort      recommend.Cohort
	otherBytes  int64 // of the memory that the cohort does not count
}

// examined is a user with the items that they have shown interest in, if any.
type examined struct {
	recommend.Member
	blocks []uint32 // of aliases, on which the items depend; ascending
}

func (s *sample) bytes() int64 { return s.cohort.Bytes() + s.otherBytes }

// position returns the beginning of a hash, which is ordered as the hash is.
func position(user entity.User) uint64 { return binary.BigEndian.Uint64(user[:]) }

// reach returns the highest position of a user on whom s depends.
func (s *sample) reach() uint64 {
	if s.ended {
		return math.MaxUint64
	}
	return position(s.users[len(s.users)-1].User)
}

func (s *sample) search(user entity.User) (int, bool) {
	return slices.BinarySearchFunc(s.users, user, func(x *examined, u entity.User) int { return bytes.Compare(x.User[:], u[:]) })
}

// build reads the sample from the view.
func (p *Panel) build() (*sample, error) {
	s := &sample{generations: p.generations}
	return s, p.complete(s)
}

// refresh returns the sample of the view, which differs from that of another revision at most in changed.
func (p *Panel) refresh(from *sample, changed changes) (*sample, error) {
	users := changed.users
	if len(changed.blocks) > 0 {
		for _, x := range from.users {
			if slices.ContainsFunc(x.blocks, func(block uint32) bool { return changed.blocks[block] }) {
				users = append(users, x.User)
			}
		}
	}
	users = slices.DeleteFunc(users, func(u entity.User) bool {
		return !from.ended && bytes.Compare(u[:], from.users[len(from.users)-1].User[:]) > 0
	})
	if len(users) == 0 {
		return from, nil
	}
	slices.SortFunc(users, func(a, b entity.User) int { return bytes.Compare(a[:], b[:]) })
	s := *from
	s.users = make([]*examined, 0, len(from.users)+len(users))
	done := 0 // of from.users
	for _, user := range slices.Compact(users) {
		at, found := from.search(user)
		s.users, done = append(s.users, from.users[done:at]...), at
		if found {
			done++
		}
		h, err := p.historyOf(user)
		if err != nil {
			return nil, err
		}
		if h[0].Empty() && h[1].Empty() {
			continue
		}
		x, err := p.examine(user, h)
		if err != nil {
			return nil, err
		}
		if found && slices.Equal(x.Items, from.users[at].Items) && slices.Equal(x.blocks, from.users[at].blocks) {
			x = from.users[at] // the index still has it
		}
		s.users = append(s.users, x)
	}
	s.users = append(s.users, from.users[done:]...)
	return &s, p.complete(&s)
}

// examine returns a user who has a history.
func (p *Panel) examine(user entity.User, h history) (*examined, error) {
	var room [recommend.MaxItems]uint32
	p.blocks = p.blocks[:0]
	items, err := p.appendLatest(room[:0], h, entity.Interest)
	x := &examined{Member: recommend.Member{User: user, Items: append([]uint32(nil), items...)}}
	slices.Sort(p.blocks)
	x.blocks = append(x.blocks, slices.Compact(p.blocks)...)
	return x, err
}

// complete cuts s.users, which are the first users of the view, to the length of a sample, or adds the next ones. Then it derives
// the rest of s.
func (p *Panel) complete(s *sample) error {
	const examinedBytes = 64
	members := make([]*recommend.Member, 0, min(maxMembers, len(s.users)))
	known := s.users
	s.users, s.otherBytes = s.users[:0], 0
	add := func(x *examined) (more bool) {
		s.users = append(s.users, x)
		s.otherBytes += 8 + 24 + 4*int64(cap(x.blocks))
		if len(x.Items) > 0 {
			members = append(members, &x.Member)
		} else {
			s.otherBytes += examinedBytes
		}
		return len(members) < maxMembers && len(s.users) < maxExamined
	}
	more := true
	for i := 0; more && i < len(known); i++ {
		more = add(known[i])
	}
	if more && !s.ended {
		var after *examined
		if len(known) > 0 {
			after = known[len(known)-1]
		}
		if err := p.scan(after, func(x *examined) bool { more = add(x); return more }); err != nil {
			return err
		}
	}
	s.ended, s.cohort = more, s.cohort.With(members)
	return nil
}

// scan calls each for the users after one, or for all if it is nil, in order, until it returns false.
func (p *Panel) scan(after *examined, each func(*examined) bool) (err error) {
	type generation struct {
		it *state.Iter
		ok bool
	}
	var all []generation
	defer func() {
		for _, g := range all {
			err = errors.Join(err, g.it.Close())
		}
	}()
	for _, n := range p.generations {
		lower, upper := entity.InteractionsBounds(p.c, n, n+1)
		if after != nil {
			lower = append(entity.AppendInteractionsKey(nil, p.c, n, after.User), 0)
		}
		it := p.view.Iter(lower, upper)
		all = append(all, generation{it, it.First()})
	}
	for {
		var user entity.User
		found := false
		for _, g := range all {
			if g.ok {
				if u := entity.InteractionsUser(g.it.Key()); !found || bytes.Compare(u[:], user[:]) < 0 {
					user, found = u, true
				}
			}
		}
		if !found {
			return nil
		}
		var h history
		for i, g := range all {
			if !g.ok || entity.InteractionsUser(g.it.Key()) != user {
				continue
			}
			h[i], err = entity.ReadInteractions(g.it.Value())
			if err != nil {
				return fmt.Errorf("read the interactions of a user: %w", err)
			}
		}
		x, err := p.examine(user, h)
		if err != nil || !each(x) {
			return err
		}
		for i := range all {
			if g := &all[i]; !h[i].Empty() {
				g.ok = g.it.Next()
			}
		}
	}
}
