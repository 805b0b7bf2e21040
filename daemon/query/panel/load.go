package panel

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// updateUsers is the number of users updated per batch. Readers are blocked during a batch.
const updateUsers = 128

// mostPassed limits how deep in a history, counting interests and dislikes, the panel's oldest interest may
// lie for incremental updates to be safe. Trimming a full record always spares the newest
// entity.MaxInteractions/2 of them, so within this limit later signals cannot trim an interest that the panel
// holds.
const mostPassed = entity.MaxInteractions / 4

var errLarge = errors.New("the histories exceed the limit")

// loader reads the histories of many users.
type loader struct {
	shape       shape
	generations []uint32
	iterators   []*state.Iter // one for each generation
	collection  entity.CollectionID
	scratch     []entity.Interaction
	key         []byte // scratch
}

// withLoader calls do with a loader for collection c, and then closes it.
func withLoader(view *state.View, c entity.CollectionID, s shape, do func(*loader) error) (err error) {
	l := &loader{shape: s, collection: c}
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

// shortened returns the short hash that identifies user in a panel.
func shortened(user entity.User) recommend.User {
	return recommend.User(binary.BigEndian.Uint64(user[:]))
}

// interests reduces h to the recent interests that a panel stores.
func (l *loader) interests(user entity.User, h history) recommend.History {
	out := recommend.History{User: shortened(user)}
	var passed int
	l.scratch, passed = h.appendLatest(l.scratch[:0], entity.Interest, l.shape.kept)
	if len(l.scratch) < l.shape.Least {
		return out
	}
	if passed <= mostPassed {
		out.Through = h.through()
	}
	out.Items = make([]recommend.Interest, len(l.scratch))
	for i, x := range l.scratch {
		out.Items[i] = interestOf(x.Item, x.At)
	}
	return out
}

// build builds a panel from view. It returns errLarge if the histories exceed mostBytes.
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

// scan adds every user to p, merging the generations in key order. It returns errLarge after reading more
// than mostBytes.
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

// setNumbers loads an alias block into p. A missing block is treated as all zeros.
func setNumbers(p *recommend.Panel, block uint32, numbers []byte) {
	for i := range uint32(entity.AliasBlockItems) {
		number := uint32(0)
		if len(numbers) == entity.AliasBlockBytes {
			number = binary.LittleEndian.Uint32(numbers[4*i:])
		}
		p.SetNumber(entity.FirstAlias+block*entity.AliasBlockItems+i, number)
	}
}

// update applies changes to p, rereading histories from view where the changes alone are not enough. It holds
// changing briefly for each batch of modifications. REQUIRES: no other goroutine modifies p.
func update(view *state.View, c entity.CollectionID, s shape, changes []change, p *recommend.Panel, changing sync.Locker) error {
	if err := updateAliases(view, c, changes, p, changing); err != nil {
		return fmt.Errorf("read the aliases of items: %w", err)
	}

	return withLoader(view, c, s, func(l *loader) error {
		var histories []recommend.History
		flush := func() {
			changing.Lock()
			defer changing.Unlock()
			p.Update(histories...)
			histories = histories[:0]
		}

		for own := range byUser(changes) {
			h, differs, err := l.after(p, own)
			if err != nil {
				return err
			}
			if differs {
				histories = append(histories, h)
			}
			if len(histories) == updateUsers {
				flush()
				if err := view.Turn().Step(); err != nil {
					return err
				}
			}
		}
		flush()
		return nil
	})
}

// updateAliases reloads the alias blocks that changes refers to.
func updateAliases(view *state.View, c entity.CollectionID, changes []change, p *recommend.Panel, changing sync.Locker) error {
	done := map[uint32]bool{}
	for _, x := range changes {
		if x.kind != renumbered || done[x.item] {
			continue
		}
		done[x.item] = true

		numbers, _, err := view.Get(entity.AliasBlockKey(c, x.item))
		if err != nil {
			return err
		}
		changing.Lock()
		setNumbers(p, x.item, numbers)
		changing.Unlock()
	}
	return nil
}

// after returns a user's history once changes have been applied. If differs is false, p is already up to
// date.
func (l *loader) after(p *recommend.Panel, changes []change) (_ recommend.History, differs bool, err error) {
	user := changes[0].user
	if h, known := p.History(shortened(user)); known && follows(h, changes) {
		h, differs = extended(h, changes, l.shape.kept)
		return h, differs, nil
	}

	var h history
	for i, it := range l.iterators {
		l.key = entity.AppendInteractionsKey(l.key[:0], l.collection, l.generations[i], user)
		record, ok, err := it.Get(l.key)
		if ok {
			h[i], err = entity.ReadInteractions(record)
		}
		if err != nil {
			return recommend.History{}, false, err
		}
	}
	return l.interests(user, h), true, nil
}
