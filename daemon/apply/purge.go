package apply

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// deleteOrBuryUser deletes a user from a collection, or only leaves a tombstone if the collection is missing.
func (w *writer) deleteOrBuryUser(b command.BuryUser) (done, error) {
	if _, exists := w.m.collections[b.Collection]; exists {
		return w.deleteUser(b.Deletion())
	}
	if err := entity.CheckID(b.Collection); err != nil {
		return refuse(command.CodeBadRequest, "collection: %v", err), nil
	}
	if err := entity.CheckID(b.User); err != nil {
		return refuse(command.CodeBadRequest, "user: %v", err), nil
	}

	// The log may still have the user's writes to the deleted collection.
	w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))

	// The record is void because change feeds and shard replicas must not get a change to a missing collection.
	return done{void: true}, w.buryUser(&entity.Collection{Name: b.Collection}, b.Deletion())
}

// purgeHistory applies another cluster's deletion to the interactions of a user.
func (w *writer) purgeHistory(p command.PurgeHistory) (done, error) {
	c, refused := w.collection(p.Collection)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if p.Salt == (entity.Salt{}) || p.Salt != w.m.interactions.salt {
		return done{void: true}, nil // No user has that hash here.
	}

	w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))
	if err := w.recordDeletion(c, p.Tombstone()); err != nil || c.Sharded {
		return done{}, err
	}
	return done{}, w.clearHistory(c, p)
}

// clearHistory is purgeHistory for an accepted record.
func (w *writer) clearHistory(c *entity.Collection, p command.PurgeHistory) error {
	g, ok := w.m.interactions.generations[c.ID]
	if !ok {
		return nil
	}
	if g.Current > 1 {
		w.erase(entity.InteractionsBounds(c.ID, 0, g.Current-1)) // The files may still have expired generations.
	}

	deletedAt := min(p.Stamp, w.stamp).Millis()
	for _, generation := range g.Stored() {
		key := userKey{c.ID, generation, p.User}
		u, err := w.itemsOf(key)
		if err != nil {
			return err
		}
		if u.now == nil {
			continue
		}

		later, err := entity.InteractionsAfter(u.now, deletedAt)
		if err != nil {
			return fmt.Errorf("purge the interactions of a user: %w", err)
		}
		w.setItems(key, userItems{read: true, was: u.was, now: later})

		stored := entity.AppendInteractionsKey(nil, c.ID, generation, p.User)
		w.erase(stored, append(stored, 0))
	}
	return nil
}
