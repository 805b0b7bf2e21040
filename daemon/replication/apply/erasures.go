package apply

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Erasures returns the deletions in a state's user tombstones that were made at or after since.
func Erasures(view *state.View, since ident.Stamp) (entity.Erasures, error) {
	salt, _, err := Salt(view)
	if err != nil {
		return nil, err
	}

	var all []entity.Erasure
	lower, upper := entity.DeletedUserBounds()
	err = view.Scan(lower, upper, func(key, record []byte) error {
		tombstone, err := entity.DecodeDeletedUser(record)
		var e entity.Erasure
		e.User, _ = entity.ParseDeletedUserKey(key)
		if tombstone.Salted {
			e.Salt = salt
		}

		for _, e.Deletion = range tombstone.Deletions {
			if e.Stamp >= since {
				all = append(all, e)
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the tombstones of users: %w", err)
	}
	return entity.MergeErasures(all), nil
}

// MissingErasures returns the deletions among all that apply to a state and are not in its tombstones yet.
func MissingErasures(view *state.View, all entity.Erasures) (entity.Erasures, error) {
	if len(all) == 0 {
		return nil, nil
	}

	salt, _, err := Salt(view)
	if err != nil {
		return nil, err
	}
	known, err := Erasures(view, 0)
	return all.For(salt).Without(known), err
}

// Erase has the effect of an erase entry, but leaves the position as it is. It is for a state that has no log yet.
func (m *Machine) Erase(e command.Erase) error {
	return m.commit(m.pos.Applied, func(t *txn) error { return t.eraseUsers(e, m.pos.Applied) })
}

// Erase is Machine.Erase for a shard replica. schemas has the collections at its position.
func (c *Copy) Erase(e command.Erase, schemas Schemas) error {
	return c.m.commit(c.m.pos.Applied, func(t *txn) error { return t.eraseRows(e, schemas) })
}

// eraseUsers applies the erase entry with the given id to the replicated state.
func (t *txn) eraseUsers(e command.Erase, id ident.EntryID) error {
	w := writer{txn: t, id: id, stamp: e.Users.Latest()}
	w.batch.NoteDeletion(id.Index, w.stamp)

	for _, u := range e.Users {
		// Data from before the cluster had a salt takes the one that it got later, so that the tombstones still hold
		// if a collection is restored from a later backup.
		if u.Salt != (entity.Salt{}) && !w.adoptSalt(u.Salt) {
			continue
		}

		// An older log cannot hide a deletion from limited keys.
		deletion := u.Deletion
		deletion.Private = deletion.Private && t.m.features.Has(ident.CapDated)
		if err := w.addDeletion(command.DeletedUser{Salt: u.Salt, User: u.User, Stamp: u.Stamp}, deletion); err != nil {
			return err
		}
	}
	return t.eraseRows(e, t.m.collections)
}

// eraseRows removes the erased users' rows from this store's collections. schemas has their current records, because a
// shard replica does not keep the name from which a collection was restored up to date.
func (t *txn) eraseRows(e command.Erase, schemas Schemas) error {
	w := writer{txn: t, stamp: e.Users.Latest()}
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		c := t.m.collections[name]
		if current := schemas[name]; current != nil && current.ID == c.ID {
			c = current
		}

		if err := w.eraseFrom(c, e); err != nil {
			return fmt.Errorf("erase deleted users from collection %q: %w", name, err)
		}
	}
	return nil
}

func (w *writer) eraseFrom(c *entity.Collection, e command.Erase) error {
	until := func(deleted ident.Stamp) int64 {
		if deleted > e.LastWrite {
			return endOfTime
		}
		return deleted.Millis()
	}

	for _, u := range e.Users {
		if !u.HoldsIn(c) {
			continue
		}
		if _, err := w.deleteHistory(c.ID, u.User, until(u.Stamp)); err != nil {
			return err
		}
	}

	// Hard negatives are stored by user id, so the only way to find a hash among them is to hash each of their users.
	salts := e.Users.Salts()
	deleted := map[string]ident.Stamp{}
	err := w.eachHardNegUser(c.ID, func(id string) {
		for _, salt := range salts {
			if stamp := e.Users.Of(salt, salt.User(id)).In(c); stamp != 0 {
				deleted[id] = max(deleted[id], stamp)
			}
		}
	})
	if err != nil {
		return err
	}

	for _, id := range slices.Sorted(maps.Keys(deleted)) {
		if _, err := w.clearUser(c, command.DeleteUser{User: id, At: until(deleted[id]), KeepsLater: true}); err != nil {
			return err
		}
	}
	return nil
}

// eachHardNegUser calls each at least once for every user who has a hard negative in c, in the store or in this batch.
func (t *txn) eachHardNegUser(c entity.CollectionID, each func(id string)) (err error) {
	var previous string
	visit := func(key []byte) {
		if _, in, _, user := entity.ParseDataKey(key); in == c && user != previous {
			previous = user
			each(user)
		}
	}

	for _, p := range t.hardNegs.pairs {
		visit([]byte(p.key))
	}

	view := t.m.store.NewView()
	defer closing.Into(&err, view)

	lower, upper := entity.DataHardNeg.Bounds(c)
	return view.Scan(lower, upper, func(key, _ []byte) error {
		visit(key)
		return nil
	})
}
