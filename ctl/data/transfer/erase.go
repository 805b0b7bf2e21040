package transfer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// A snapshot represents a deleted user only by a tombstone, which stops older writes but removes nothing. A merge
// therefore ends by comparing the target's rows with the input's tombstones.
//
// Each user with such rows gets one dated deletion, and the target decides what predates it, so applications can keep
// writing meanwhile. The deletion names the user if a hard negative reveals their id. Otherwise only the hash is known.

// deletedUser is a user whom the source has deleted, and who has rows in one of the target's collections.
type deletedUser struct {
	id       string // empty if the user has no hard negatives
	deletion api.AppliedDeletion
	hasOld   bool // some rows predate the deletion
}

func (u *deletedUser) add(row api.Change) {
	at := row.At
	if row.Kind == api.KindInteraction {
		at = row.TS
	}
	if at == nil || !at.After(u.deletion.At) {
		u.hasOld = true
	}
}

// line returns the change that removes the user's old rows from collection.
func (u *deletedUser) line(collection string) api.Change {
	if u.id != "" {
		return api.Change{Kind: api.KindDeleteUser, Collection: collection, User: u.id, At: &u.deletion.At, KeepLater: true}
	}

	purge := u.deletion
	purge.Everywhere = false
	purge.Purge = true
	return factLine(collection, api.Applied{DeletedUser: &purge})
}

// eraseDeletedUsers removes the users whom the source has deleted from the given collections in the target. It is
// idempotent, so a resumed run can repeat it.
func (a *applier) eraseDeletedUsers(ctx context.Context, collections []string) error {
	if len(collections) == 0 || !a.in.facts {
		return nil
	}
	deleted, err := readTombstones(ctx, a.in, collections...)
	if err != nil || len(deleted.latest) == 0 {
		return err
	}

	for _, name := range collections {
		users, err := a.findDeletedUsers(ctx, name, deleted)
		if err == nil {
			err = a.erase(ctx, name, users)
		}
		if err != nil {
			return fmt.Errorf("remove the source's deleted users from %q: %w", name, err)
		}
	}
	return nil
}

// findDeletedUsers returns the deleted users who have rows in the target's collection.
func (a *applier) findDeletedUsers(ctx context.Context, collection string, deleted *tombstones) ([]*deletedUser, error) {
	least, err := a.target.committed(ctx)
	if err != nil {
		return nil, err
	}

	only := selecting(collection)
	only.Set("kind", api.KindHardNeg)
	only.Set("include", api.IncludeInteractions)
	only.Set("applied", "true") // Without this, 0.8.0 omits the times of hard negatives.
	only.Set("unhides", "true")

	f := &userFinder{collection: collection, deleted: deleted, byID: map[string]*deletedUser{}, byHash: map[string]*deletedUser{}}
	if err := a.target.rows(ctx, only, least, f.visit); err != nil {
		return nil, err
	}

	if f.salt != "" && deleted.haveOtherSalt(collection, f.salt) {
		a.Warn(fmt.Sprintf("the target hashes user ids with its own salt, so %q may keep the histories of users who were deleted in the source; "+
			"delete those users in the target too", collection))
	}
	return f.users, nil
}

// userFinder groups a snapshot's rows by deleted user. It relies on hard negatives preceding interactions.
type userFinder struct {
	collection string
	deleted    *tombstones

	users  []*deletedUser
	byID   map[string]*deletedUser
	byHash map[string]*deletedUser // by the target's hash
	salt   string                  // the target's salt, from the first interaction on
}

func (f *userFinder) visit(row api.Change) error {
	switch {
	case row.Collection != f.collection:
		return nil
	case row.Kind == api.KindHardNeg:
		return f.visitHardNeg(row)
	case row.Kind == api.KindInteraction:
		return f.visitInteraction(row)
	}
	return nil
}

func (f *userFinder) visitHardNeg(row api.Change) error {
	u := f.byID[row.User]
	if u == nil {
		deletion, err := f.deleted.byID(f.collection, row.User)
		if err != nil || deletion.At.IsZero() {
			return err
		}
		u = &deletedUser{id: row.User, deletion: deletion}
		f.byID[row.User] = u
		f.users = append(f.users, u)
	}

	u.add(row)
	return nil
}

func (f *userFinder) visitInteraction(row api.Change) error {
	if f.salt == "" {
		f.salt = row.Salt
		for id, u := range f.byID {
			hash, err := userHash(f.salt, id)
			if err != nil {
				return err
			}
			f.byHash[hash] = u
		}
	}

	u := f.byHash[row.UserHash]
	if u == nil {
		deletion := f.deleted.byHash(f.collection, row.UserHash)
		if deletion.At.IsZero() {
			return nil
		}
		u = &deletedUser{deletion: deletion}
		f.byHash[row.UserHash] = u
		f.users = append(f.users, u)
	}

	u.add(row)
	return nil
}

// erase removes the rows that predate each user's deletion, and reports the outcome.
func (a *applier) erase(ctx context.Context, collection string, users []*deletedUser) error {
	var changes []api.Change
	for _, u := range users {
		if u.hasOld {
			changes = append(changes, u.line(collection))
		}
	}
	if len(changes) == 0 {
		return nil
	}

	job := load.Job{Collection: collection, Feed: true, Patience: a.target.Patience, Refused: func(r load.Refusal) error {
		if refusedDatedDeletion(r) {
			return errWithoutDatedDeletions
		}
		return api.NewProblem(r.Code, r.Detail)
	}}
	_, err := load.Run(ctx, a.target.Client, job, func(yield func(load.Line, error) bool) {
		for _, c := range changes {
			c.ID = a.checkedAt

			var text bytes.Buffer
			err := verbatim.Encode(&text, c)
			if !yield(load.Line{Text: bytes.TrimSpace(text.Bytes())}, err) {
				return
			}
		}
	})
	if err != nil {
		return err
	}

	count := words.Count(uint64(len(changes)))
	a.Note(fmt.Sprintf("users who were deleted in the source, and are now deleted from %q: %s", collection, count))
	return nil
}

var errWithoutDatedDeletions = errors.New("the target cannot delete a user's earlier activity and keep the rest " +
	"until its upgrade is finalized; finish the upgrade, and rerun the command with --again --merge")

// refusedDatedDeletion reports whether the target refused a line because it cannot apply dated deletions yet. The last
// release rejects the unknown field as a bad request.
func refusedDatedDeletion(r load.Refusal) bool {
	var c api.Change
	if json.Unmarshal(r.Text, &c) != nil {
		return false
	}

	purges := len(c.Applied) == 1 && c.Applied[0].DeletedUser != nil && c.Applied[0].DeletedUser.Purge
	isUnsupported := r.Code == api.CodeCapabilityMissing || r.Code == api.CodeBadRequest
	return isUnsupported && (c.KeepLater || purges)
}

// keepLaterActivity turns the deletion of a user into a dated deletion. A copy can lag and a file can be old, so the
// user may have returned to the target by the time that the line arrives.
func (l *Line) keepLaterActivity() error {
	return l.edit(func(c *api.Change) { c.KeepLater = c.At != nil })
}
