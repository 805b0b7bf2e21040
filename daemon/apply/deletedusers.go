package apply

import (
	"fmt"
	"math"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// deletedUsers summarizes the tombstones of users, so that few writes have to read one.
type deletedUsers struct {
	count  uint64
	latest ident.Stamp // of all deletions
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

// tombstone returns the tombstone of a user, with the changes of the batch. It is zero if the user was never deleted.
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

// buryUser leaves the tombstone of a user who is deleted in c, if the log allows that.
func (w *writer) buryUser(c *entity.Collection, d command.DeleteUser) error {
	if !w.m.features.Has(ident.CapApplied) {
		return nil
	}

	// A deletion that is copied or replayed keeps its time, so that the writes that followed it are not taken for earlier ones.
	stamp := w.stamp
	if made := w.madeAt(d.At); made < stamp {
		stamp = ident.MakeStamp(made.Millis())
	}
	salt := w.m.interactions.salt
	return w.recordDeletion(c, command.DeletedUser{Salt: salt, User: salt.User(d.User), Stamp: stamp, Everywhere: d.Everywhere})
}

// recordDeletion adds a deletion in c to the tombstone of its user. The stamp is limited to that of the entry, in case the clock
// of another cluster was ahead.
func (w *writer) recordDeletion(c *entity.Collection, d command.DeletedUser) error {
	tombstone, err := w.tombstone(d.User)
	if err != nil {
		return fmt.Errorf("read the tombstone of a user: %w", err)
	}
	all := &w.m.deletedUsers
	if len(tombstone.Deletions) == 0 {
		all.count++
	}

	deletion := entity.Deletion{Collection: c.Name, Stamp: min(d.Stamp, w.stamp)}
	if d.Everywhere {
		deletion.Collection = ""
	}
	tombstone.Salted = d.Salt != entity.Salt{}
	tombstone.Add(deletion)
	w.tombstones.set(d.User, tombstone)
	all.latest = max(all.latest, deletion.Stamp)
	return nil
}

// madeAt returns a stamp by which the current record is known to have existed. at is its own time in Unix milliseconds, or 0.
// If nothing is known, the record follows all that the log has before it, and the result is the highest stamp.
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

// predatesDeletion reports whether the current record was made before its user was deleted in c. at is as for madeAt.
func (w *writer) predatesDeletion(c *entity.Collection, user string, at int64) (bool, error) {
	made := w.madeAt(at)
	if user == "" || made > w.m.deletedUsers.latest {
		return false, nil
	}
	return w.deletedSince(c, made, w.m.interactions.salt.TombstoneHashes(user)...)
}

// deletedSince reports whether the user with one of these hashes was deleted in c at or after a stamp. The current entry has then
// brought the user into the log again, so it is erased as the deletion was.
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
