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

// updateUsers is the number of users that one change of a panel has. Its readers wait meanwhile.
const updateUsers = 128

var errLarge = errors.New("the histories exceed the limit")

// loader reads the histories of many users.
type loader struct {
	shape       shape
	generations []uint32
	iterators   []*state.Iter // one for each generation
	scratch     []entity.Interaction
}

// withLoader calls do with a loader of a collection.
func withLoader(view *state.View, c entity.CollectionID, s shape, do func(*loader) error) (err error) {
	l := &loader{shape: s}
	l.generations, err = generationsOf(view, c)
	if err != nil {
		return err
	}
	for _, n := range l.generations {
		l.iterators = append(l.iterators, view.Iter(entity.InteractionsBounds(c, n, n+1)))
	}
	err = do(l)
	for _, it := range l.iterators {
		err = errors.Join(err, it.Close())
	}
	if err != nil {
		return fmt.Errorf("read the interactions of users: %w", err)
	}
	return nil
}

// shortened returns the name of a user in a panel.
func shortened(user entity.User) recommend.User {
	return recommend.User(binary.BigEndian.Uint64(user[:]))
}

// interests returns what a panel keeps of a history.
func (l *loader) interests(user entity.User, h history) recommend.History {
	out := recommend.History{User: shortened(user)}
	l.scratch = h.appendLatest(l.scratch[:0], entity.Interest, l.shape.kept)
	if len(l.scratch) < l.shape.Least {
		return out
	}
	out.Items = make([]recommend.Interest, len(l.scratch))
	for i, x := range l.scratch {
		out.Items[i] = recommend.Interest{Item: x.Item, Time: uint32(min(x.At/1000, math.MaxUint32))}
	}
	return out
}

// build reads the panel of a view. Errors: errLarge if the histories have more than so many bytes, those of the store.
func build(view *state.View, c entity.CollectionID, s shape, mostBytes int) (*recommend.Panel, error) {
	p := recommend.NewPanel(s.Limits)
	err := withLoader(view, c, s, func(l *loader) error { return l.scan(p, mostBytes) })
	if err != nil {
		return nil, err
	}
	err = view.Scan(entity.AliasBlockKey(c, 0), entity.AliasBlockKey(c, entity.FirstAlias), func(key, numbers []byte) error {
		setNumbers(p, binary.BigEndian.Uint32(key[len(key)-4:]), numbers)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the aliases of items: %w", err)
	}
	p.Index()
	return p, nil
}

// scan gives all users to p.
func (l *loader) scan(p *recommend.Panel, mostBytes int) error {
	var valid [len(history{})]bool
	for i, it := range l.iterators {
		valid[i] = it.First()
	}
	for valid[0] || valid[1] {
		var users [len(valid)]entity.User
		first := -1
		for i, it := range l.iterators {
			if !valid[i] {
				continue
			}
			users[i] = entity.InteractionsUser(it.Key())
			if first < 0 || bytes.Compare(users[i][:], users[first][:]) < 0 {
				first = i
			}
		}
		var h history
		for i, it := range l.iterators {
			if !valid[i] || users[i] != users[first] {
				continue
			}
			record := it.Value()
			err := it.Error()
			if err == nil {
				h[i], err = entity.ReadInteractions(record)
			}
			if err != nil {
				return err
			}
			mostBytes -= entity.InteractionsKeyBytes + len(record)
		}
		if mostBytes < 0 {
			return errLarge
		}
		p.Update(l.interests(users[first], h))
		for i, it := range l.iterators {
			if !h[i].Empty() {
				valid[i] = it.Next()
			}
		}
	}
	return nil
}

// setNumbers gives a block of aliases to p. A block of zeros is not stored.
func setNumbers(p *recommend.Panel, block uint32, numbers []byte) {
	for i := range uint32(entity.AliasBlockItems) {
		number := uint32(0)
		if len(numbers) == entity.AliasBlockBytes {
			number = binary.LittleEndian.Uint32(numbers[4*i:])
		}
		p.SetNumber(entity.FirstAlias+block*entity.AliasBlockItems+i, number)
	}
}

// update reads what changes name from a view. It changes the panel only within calls of locked, which are short.
func update(view *state.View, c entity.CollectionID, s shape, changes []change, locked func(func(*recommend.Panel))) error {
	users, blocks := make([]entity.User, 0, len(changes)), map[uint32]bool{}
	for _, x := range changes {
		if !x.isBlock {
			users = append(users, x.user)
			continue
		}
		if blocks[x.block] {
			continue
		}
		blocks[x.block] = true
		numbers, _, err := view.Get(entity.AliasBlockKey(c, x.block))
		if err != nil {
			return fmt.Errorf("read the aliases of items: %w", err)
		}
		locked(func(p *recommend.Panel) { setNumbers(p, x.block, numbers) })
	}
	// Iterators find ascending keys several times as fast as others.
	slices.SortFunc(users, func(a, b entity.User) int { return bytes.Compare(a[:], b[:]) })
	return withLoader(view, c, s, func(l *loader) error {
		var key []byte
		var histories []recommend.History
		for some := range slices.Chunk(slices.Compact(users), updateUsers) {
			histories = histories[:0]
			for _, user := range some {
				var h history
				for i, it := range l.iterators {
					key = entity.AppendInteractionsKey(key[:0], c, l.generations[i], user)
					record, ok, err := it.Get(key)
					if ok {
						h[i], err = entity.ReadInteractions(record)
					}
					if err != nil {
						return err
					}
				}
				histories = append(histories, l.interests(user, h))
			}
			locked(func(p *recommend.Panel) { p.Update(histories...) })
		}
		return nil
	})
}
