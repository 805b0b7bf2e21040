package apply

import (
	"bytes"
	"fmt"
	"math"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// endOfTime is the cutoff of a deletion that removes all of a user's rows.
const endOfTime = math.MaxInt64

// cutoff returns the Unix time in milliseconds up to which d removes a user's rows.
func cutoff(d command.DeleteUser) int64 {
	if d.KeepsLater {
		return d.At
	}
	return endOfTime
}

// deleteUser deletes a user's interactions and hard negatives.
func (w *writer) deleteUser(d command.DeleteUser) (done, error) {
	c, refused := w.subject(d.Collection, "user", d.User)
	if refused != nil {
		return done{refused: refused}, nil
	}

	w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))
	if err := w.forgetCounted(c, d.User, cutoff(d)); err != nil {
		return done{}, err
	}
	known, err := w.mayHaveSeen(c, d.User)
	if err != nil {
		return done{}, err
	}

	var out done
	if !c.Sharded {
		out, err = w.clearUser(c, d)
		if err != nil {
			return done{}, err
		}
		known = known || !out.void
		out.void = out.void && !w.m.features.Has(ident.CapErasure)
	}
	return out, w.buryUser(c, d, known)
}

// deleteOrBuryUser deletes a user from a collection, or only leaves a tombstone if the collection is missing.
func (w *writer) deleteOrBuryUser(d command.DeleteUser) (done, error) {
	if _, exists := w.m.collections[d.Collection]; exists {
		return w.deleteUser(d)
	}
	if err := entity.CheckID(d.Collection); err != nil {
		return refuse(command.CodeBadRequest, "collection: %v", err), nil
	}
	if err := entity.CheckID(d.User); err != nil {
		return refuse(command.CodeBadRequest, "user: %v", err), nil
	}

	// The log may still have the user's writes to the deleted collection.
	w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))

	// The record is void because change feeds and shard replicas must not get a change to a missing collection.
	return done{void: true}, w.buryUser(&entity.Collection{Name: d.Collection}, d, true)
}

// purgeHistory applies another cluster's deletion to the interactions of a user.
func (w *writer) purgeHistory(p command.PurgeHistory) (done, error) {
	c, refused := w.collection(p.Collection)
	buries := refused != nil && w.m.features.Has(ident.CapDated) && entity.CheckID(p.Collection) == nil
	if refused != nil && !buries {
		return done{refused: refused}, nil
	}
	if buries && p.Salt != (entity.Salt{}) {
		w.adoptSalt(p.Salt) // The tombstone must match the histories that a restore of the collection brings.
	}
	if p.Salt == (entity.Salt{}) || p.Salt != w.m.interactions.salt {
		return done{void: true}, nil // No user has that hash here.
	}

	w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))
	if buries {
		return done{void: true}, w.recordDeletion(&entity.Collection{Name: p.Collection}, p.Tombstone())
	}
	if err := w.recordDeletion(c, p.Tombstone()); err != nil || c.Sharded {
		return done{}, err
	}
	return done{}, w.clearHistory(c, p)
}

// clearUser is deleteUser for an accepted record.
func (w *writer) clearUser(c *entity.Collection, d command.DeleteUser) (done, error) {
	hadHardNegs, err := w.deleteHardNegs(c.ID, d.User, cutoff(d))
	if err != nil {
		return done{}, fmt.Errorf("delete the hard negatives of user %q: %w", d.User, err)
	}
	w.erase(entity.HardNegBounds(entity.AppendHardNegPrefix(nil, c.ID, d.User))) // The files may also have keys that an earlier release has deleted.

	// This check must come first, because asking for the salt creates one.
	if _, ok := w.m.interactions.generations[c.ID]; !ok {
		return done{void: !hadHardNegs}, nil
	}
	hadHistory, err := w.deleteHistory(c.ID, w.salt().User(d.User), cutoff(d))
	return done{void: !hadHardNegs && !hadHistory}, err
}

// clearHistory is purgeHistory for an accepted record.
func (w *writer) clearHistory(c *entity.Collection, p command.PurgeHistory) error {
	_, err := w.deleteHistory(c.ID, p.User, min(p.Stamp, w.stamp).Millis())
	return err
}

// deleteHistory deletes a user's interactions up to the Unix time until, in milliseconds. It reports whether the user
// had any interactions.
func (w *writer) deleteHistory(c entity.CollectionID, user entity.User, until int64) (had bool, err error) {
	g, ok := w.m.interactions.generations[c]
	if !ok {
		return false, nil
	}
	if g.Current > 1 {
		w.erase(entity.InteractionsBounds(c, 0, g.Current-1)) // The files may still have expired generations.
	}

	for _, generation := range g.Stored() {
		stored := entity.AppendInteractionsKey(nil, c, generation, user)
		w.erase(stored, append(stored, 0))

		key := userKey{c, generation, user}
		u, err := w.itemsOf(key)
		if err != nil {
			return false, err
		}
		if u.now == nil {
			continue
		}

		later, err := entity.InteractionsAfter(u.now, until)
		if err != nil {
			return false, fmt.Errorf("delete the interactions of a user: %w", err)
		}
		w.setItems(key, userItems{read: true, was: u.was, now: later})
		had = true
	}
	return had, nil
}

// deleteHardNegs deletes a user's hard negatives up to the Unix time until, in milliseconds, and reports whether there
// were any.
func (t *txn) deleteHardNegs(c entity.CollectionID, user string, until int64) (had bool, err error) {
	prefix := entity.AppendHardNegPrefix(nil, c, user)
	for i := range t.hardNegs.pairs {
		p := &t.hardNegs.pairs[i]
		ofUser := !p.value.deleted && bytes.HasPrefix([]byte(p.key), prefix)
		if ofUser && p.value.Stamp.Millis() <= until {
			p.value = hardNeg{was: p.value.was, deleted: true}
			had = true
		}
	}

	view := t.m.store.NewView()
	defer closing.Into(&err, view)

	lower, upper := entity.HardNegBounds(prefix)
	err = view.Scan(lower, upper, func(key, record []byte) error {
		if t.hardNegs.has(string(key)) {
			return nil
		}

		stored, err := entity.DecodeHardNeg(record)
		if err == nil && stored.Stamp.Millis() <= until {
			t.hardNegs.set(string(key), hardNeg{was: t.pair(key, record), deleted: true})
			had = true
		}
		return err
	})
	return had, err
}

// erase makes the store erase a range of a deleted user's keys from its files.
func (w *writer) erase(lower, upper []byte) { w.batch.Erase(lower, upper, w.stamp) }
