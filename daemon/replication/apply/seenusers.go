package apply

import (
	"encoding/binary"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A deletion from all collections must reach every change feed consumer that may have received the user's id, but should
// not reveal that id to other tenants. A collection's rows cannot decide this: histories expire, can be switched off, and
// are outside the replicated state if the collection is sharded. Collections therefore track the users that they have seen.
//
// A collection is tracked only while its set is complete. An untracked collection is assumed to have had every user.

// seenUser identifies a fingerprint in a collection's set of seen users.
type seenUser struct {
	collection  entity.CollectionID
	fingerprint entity.UserFingerprint
}

// recentUsers is a direct-mapped cache of the fingerprints that a Machine has written, which saves a write for each
// signal of an active user. A miss only repeats a write, so the stored sets do not depend on it.
type recentUsers []recentUser

type recentUser struct {
	seenUser
	isSet bool
}

// add caches u, and reports whether it was not cached already.
func (r *recentUsers) add(u seenUser) bool {
	const slots = 1 << 16
	if *r == nil {
		*r = make(recentUsers, slots)
	}

	slot := &(*r)[(binary.BigEndian.Uint32(u.fingerprint[:])^uint32(u.collection))%slots]
	isNew := *slot != recentUser{u, true}
	*slot = recentUser{u, true}
	return isNew
}

// trackUsers starts an empty set of seen users. REQUIRES: c has had no users except those in its hard negatives.
func (t *txn) trackUsers(c *entity.Collection) {
	if t.m.features.Has(ident.CapDated) {
		t.batch.Set(entity.AppendSeenUsersKey(nil, c.ID), nil)
		t.m.tracked.set(c.ID, true)
	}
}

// untrackUsers deletes c's set of seen users.
func (t *txn) untrackUsers(c entity.CollectionID) {
	if t.m.features.Has(ident.CapDated) {
		t.batch.DeleteRange(entity.SeenUsersBounds(c))
		t.m.tracked.set(c, false)
		clear(t.m.recentUsers)
	}
}

// noteUnknownUsers records that c has received data that stems from users whose ids it never sees.
func (t *txn) noteUnknownUsers(c *entity.Collection) error {
	tracked, err := t.tracksUsers(c.ID)
	if tracked {
		t.untrackUsers(c.ID)
	}
	return err
}

// tracksUsers reports whether c has a set of seen users, including uncommitted changes.
func (t *txn) tracksUsers(c entity.CollectionID) (bool, error) {
	if !t.m.features.Has(ident.CapDated) {
		return false, nil
	}
	if tracked, ok := t.m.tracked.get(c); ok {
		return tracked, nil
	}

	t.key = entity.AppendSeenUsersKey(t.key[:0], c)
	_, tracked, err := t.m.store.Get(t.key)
	if err != nil {
		return false, fmt.Errorf("read the seen users of collection %d: %w", c, err)
	}
	t.m.tracked.set(c, tracked)
	return tracked, nil
}

// noteUser adds user to c's set of seen users, unless the id is empty. It writes without reading, as an arrival does.
func (t *txn) noteUser(c *entity.Collection, user string) error {
	if user == "" {
		return nil
	}
	tracked, err := t.tracksUsers(c.ID)
	if !tracked {
		return err
	}

	seen := seenUser{c.ID, t.m.interactions.salt.User(user).Fingerprint()}
	if t.m.recentUsers.add(seen) {
		t.seenUsers.set(seen, struct{}{})
		t.key = entity.AppendSeenUserKey(t.key[:0], c.ID, seen.fingerprint)
		t.batch.Set(t.key, nil)
	}
	return nil
}

// mayHaveSeen reports whether c may have seen user. It can miss a replicated collection's hard negatives, which the caller
// must check.
func (t *txn) mayHaveSeen(c *entity.Collection, user string) (bool, error) {
	if !c.InUse && !c.Sharded {
		return false, nil
	}
	tracked, err := t.tracksUsers(c.ID)
	if !tracked {
		return true, err
	}

	for _, hash := range t.m.interactions.salt.TombstoneHashes(user) {
		seen := seenUser{c.ID, hash.Fingerprint()}
		if t.seenUsers.has(seen) {
			return true, nil
		}

		_, stored, err := t.m.store.Get(entity.AppendSeenUserKey(nil, c.ID, seen.fingerprint))
		if err != nil {
			return false, fmt.Errorf("read the seen users of collection %q: %w", c.Name, err)
		}
		if stored {
			return true, nil
		}
	}
	return false, nil
}

// markPrivate hides the current record from the change feeds of limited API keys.
func (t *txn) markPrivate() { t.voidPrivate.Add(entity.VoidPrivate(t.changes), 1) }
