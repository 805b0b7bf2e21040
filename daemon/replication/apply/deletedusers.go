package apply

import (
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// deletedUsers summarizes the user tombstones, so that most writes do not have to read one.
type deletedUsers struct {
	count  uint64
	latest ident.Stamp // time of the most recent deletion
	filter *hashFilter
}

func (m *Machine) loadDeletedUsers(view *state.View) error {
	lower, upper := entity.DeletedUserBounds()
	m.deletedUsers.filter = newHashFilter(lower, upper)
	return view.Scan(lower, upper, func(_, record []byte) error {
		user, err := entity.DecodeDeletedUser(record)
		m.deletedUsers.count++
		for _, d := range user.Deletions {
			m.deletedUsers.latest = max(m.deletedUsers.latest, d.Stamp)
		}
		return err
	})
}

// tombstone returns user's tombstone, including uncommitted changes. It is zero if the user was never
// deleted.
func (t *txn) tombstone(user entity.User) (entity.DeletedUser, error) {
	if pending, ok := t.tombstones.get(user); ok {
		return pending, nil
	}
	all := &t.m.deletedUsers
	record, ok, err := all.filter.get(t.m.store, user, all.count)
	if !ok || err != nil {
		return entity.DeletedUser{}, err
	}
	return entity.DecodeDeletedUser(record)
}

// buryUser writes a tombstone for a user deleted from c, if the "applied" capability is active. known reports whether
// c may have had the user. Otherwise, limited API keys do not learn of a deletion from all collections.
func (w *writer) buryUser(c *entity.Collection, d command.DeleteUser, known bool) error {
	if !w.m.features.Has(ident.CapApplied) {
		return nil
	}

	// A copied or replayed deletion keeps its original time, so that later writes are not mistaken for
	// earlier ones.
	stamp := w.stamp
	if made := w.madeAt(d.At); made < stamp {
		stamp = ident.MakeStamp(made.Millis())
	}
	salt := w.m.interactions.salt
	deleted := command.DeletedUser{Salt: salt, User: salt.User(d.User), Stamp: stamp, Everywhere: d.Everywhere}
	if !d.Everywhere || !w.m.features.Has(ident.CapDated) {
		return w.recordDeletion(c, deleted)
	}

	if err := w.addDeletion(deleted, entity.Deletion{Private: true}); err != nil {
		return err
	}
	if !known {
		w.markPrivate()
		return nil
	}
	return w.addDeletion(deleted, entity.Deletion{Collection: c.Name})
}

// adoptDeletion records a deletion that was copied along with c.
func (w *writer) adoptDeletion(c *entity.Collection, d command.DeletedUser) error {
	if !w.m.features.Has(ident.CapDated) {
		return w.recordDeletion(c, d)
	}
	if d.Everywhere {
		w.markPrivate()
		return w.addDeletion(d, entity.Deletion{Private: true})
	}

	// Restoring a collection narrows each deletion from all collections to that one, which must not reveal it.
	tombstone, err := w.tombstone(d.User)
	if err != nil {
		return fmt.Errorf("read the tombstone of a user: %w", err)
	}
	covers := func(have entity.Deletion) bool { return have.Private && have.Stamp >= d.Stamp }
	if slices.ContainsFunc(tombstone.Deletions, covers) {
		w.markPrivate()
		return nil
	}
	return w.recordDeletion(c, d)
}

// recordDeletion adds a deletion from c, or from all collections, to the user's tombstone.
func (w *writer) recordDeletion(c *entity.Collection, d command.DeletedUser) error {
	if d.Everywhere {
		return w.addDeletion(d, entity.Deletion{})
	}
	return w.addDeletion(d, entity.Deletion{Collection: c.Name})
}

// addDeletion adds deletion to the tombstone of d's user, with d's stamp. The stamp is capped at the entry's, in case
// the source cluster's clock was ahead.
func (w *writer) addDeletion(d command.DeletedUser, deletion entity.Deletion) error {
	tombstone, err := w.tombstone(d.User)
	if err != nil {
		return fmt.Errorf("read the tombstone of a user: %w", err)
	}
	all := &w.m.deletedUsers
	if len(tombstone.Deletions) == 0 {
		all.count++
	}

	deletion.Stamp = min(d.Stamp, w.stamp)
	tombstone.Salted = d.Salt != entity.Salt{}
	tombstone.Add(deletion)
	w.tombstones.set(d.User, tombstone)
	all.latest = max(all.latest, deletion.Stamp)
	return nil
}

// madeAt returns an upper bound on when the current record was created. at is the record's own time in Unix
// milliseconds, or 0. With no information, the record is treated as newer than everything before it in the
// log, and madeAt returns the maximum stamp.
func (w *writer) madeAt(at int64) ident.Stamp {
	made := ident.Stamp(math.MaxUint64)
	if !w.origin.IsZero() {
		made = w.stamp
	}

	var firstUsed int64
	if w.replaying != nil {
		firstUsed = w.replaying.FirstUsed
	}
	for _, ms := range [...]int64{at, firstUsed} {
		if ms != 0 && ms < made.Millis() {
			made = ident.MakeStamp(max(ms, 0)+1) - 1 // the last stamp of that millisecond
		}
	}
	return made
}

// predatesDeletion reports whether the current record was created before user was deleted from c. at is the
// record's own time in Unix milliseconds, or 0.
func (w *writer) predatesDeletion(c *entity.Collection, user string, at int64) (bool, error) {
	made := w.madeAt(at)
	if user == "" || made > w.m.deletedUsers.latest {
		return false, nil
	}
	return w.deletedSince(c, made, w.m.interactions.salt.TombstoneHashes(user)...)
}

// deletedSince reports whether the user with any of the given hashes was deleted from c at or after made. If
// so, the current entry has put that user's data back in the log, so the entry is scheduled for erasure too.
func (w *writer) deletedSince(c *entity.Collection, made ident.Stamp, hashes ...entity.User) (bool, error) {
	for _, hash := range hashes {
		tombstone, err := w.tombstone(hash)
		if err != nil {
			return false, fmt.Errorf("read the tombstone of a user: %w", err)
		}
		if deleted := tombstone.In(c); deleted != 0 && made <= deleted {
			w.batch.NoteDeletion(w.id.Index, max(w.stamp, w.latest))
			return true, nil
		}
	}
	return false, nil
}

func (t *txn) commitTombstones() error {
	for _, p := range t.tombstones.pairs {
		if err := t.putOver(entity.DeletedUserKey(p.key), p.value.Encode()); err != nil {
			return err
		}
		t.m.deletedUsers.filter.add(p.key)
	}
	return nil
}
