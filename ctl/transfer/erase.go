package transfer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
	"github.com/tidaldb/tidal/tui/words"
)

// A snapshot represents a deleted user only by a tombstone, which stops older writes but removes nothing. A merge
// therefore ends by comparing the target's rows with the input's tombstones.
//
// If a hard negative reveals the user's id, the user gets an ordinary deletion, which every release supports and every
// change feed consumer receives. Any rows from after the original deletion are then written again. Otherwise only the
// hash is known, and the target has to purge the history itself.

// maxNamedUsers limits how many user ids a warning lists.
const maxNamedUsers = 10

// deletedUser describes the rows that a collection in the target has for a user whom the source has deleted.
type deletedUser struct {
	id       string // empty if the user has no hard negatives
	deletion api.AppliedDeletion
	hasOld   bool         // some rows predate the deletion
	newer    []api.Change // the other rows; only collected if id is set
}

func (u *deletedUser) add(row api.Change) {
	at := row.At
	if row.Kind == api.KindInteraction {
		at = row.TS
	}

	switch {
	case at == nil || !at.After(u.deletion.At):
		u.hasOld = true
	case u.id != "":
		u.newer = append(u.newer, row)
	}
}

// lines returns the changes that remove the user's old rows from collection.
func (u *deletedUser) lines(collection string) []api.Change {
	if u.id != "" {
		deletion := api.Change{Kind: api.KindDeleteUser, Collection: collection, User: u.id, At: &u.deletion.At}
		return append([]api.Change{deletion}, u.newer...)
	}

	purge := u.deletion
	purge.Everywhere = false
	purge.Purge = true
	return []api.Change{factLine(collection, api.Applied{DeletedUser: &purge})}
}

// eraseDeletedUsers removes the users whom the source has deleted from the given collections in the target. It is
// idempotent, so a resumed run can repeat it.
func (a *applier) eraseDeletedUsers(ctx context.Context, collections []string) error {
	if len(collections) == 0 || !a.facts {
		return nil
	}
	deleted, err := readTombstones(ctx, a.in)
	if err != nil || len(deleted.latest) == 0 {
		return err
	}

	for _, name := range collections {
		users, err := a.findDeletedUsers(ctx, name, deleted)
		if err == nil {
			err = a.erase(ctx, name, users)
		}
		if err == nil {
			err = a.warnOfNewerHides(ctx, name, users)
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
	sendsUnhides, err := a.target.supports(ctx, api.CapabilityPurge)
	if err != nil {
		return nil, err
	}

	only := selecting(collection)
	only.Set("kind", api.KindHardNeg)
	only.Set("include", api.IncludeInteractions)
	only.Set("applied", "true") // adds the times of hard negatives
	if sendsUnhides {
		only.Set("unhides", "true")
	}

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
	var count, kept uint64
	for _, u := range users {
		if u.hasOld {
			changes = append(changes, u.lines(collection)...)
			count++
		}
	}
	if count == 0 {
		return nil
	}

	job := load.Job{Collection: collection, Feed: true, Patience: a.target.Patience, Refused: func(r load.Refusal) error {
		if !refusedPurge(r) {
			return api.NewProblem(r.Code, r.Detail)
		}
		kept++
		return nil
	}}
	_, err := load.Run(ctx, a.target.Client, job, func(yield func(load.Line, error) bool) {
		for _, c := range changes {
			c.ID = a.checkedAt
			c.AsOf = 0 // Without as_of, the target applies every line.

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

	if count > kept {
		a.Note(fmt.Sprintf("users who were deleted in the source, and are now deleted from %q: %s", collection, words.Count(count-kept)))
	}
	if kept > 0 {
		a.Warn(fmt.Sprintf("users who were deleted in the source, but still have a history in %q: %s; %s", collection, words.Count(kept), withoutPurge))
	}
	return nil
}

// withoutPurge explains why the target has refused to purge a history.
const withoutPurge = "the target runs version 0.7.0 or earlier, or has its upgrade on hold, so it can only delete users by id; " +
	"delete them there too, or finish the upgrade and rerun the command with --again --merge"

// refusedPurge reports whether the target refused a line because it cannot purge histories. Earlier releases reject the
// unknown field as a bad request.
func refusedPurge(r load.Refusal) bool {
	var c api.Change
	if json.Unmarshal(r.Text, &c) != nil || len(c.Applied) != 1 || c.Applied[0].DeletedUser == nil {
		return false
	}
	isUnsupported := r.Code == api.CodeCapabilityMissing || r.Code == api.CodeBadRequest
	return isUnsupported && c.Applied[0].DeletedUser.Purge
}

// warnOfNewerHides names the deleted users who keep hidden items that the input does not have. The target dates a
// hidden item by its arrival, so it cannot tell a returning user's from one that an earlier transfer delivered late.
func (a *applier) warnOfNewerHides(ctx context.Context, collection string, users []*deletedUser) error {
	type hide struct{ user, item string }
	isHide := func(c api.Change) bool { return c.Collection == collection && c.Op == api.OpHide }

	unexplained := map[hide]bool{}
	for _, u := range users {
		for _, row := range u.newer {
			if isHide(row) {
				unexplained[hide{row.User, row.Item}] = true
			}
		}
	}
	if len(unexplained) == 0 {
		return nil
	}

	err := a.in.scan(ctx, api.KindHardNeg, func(row api.Change) {
		if isHide(row) {
			delete(unexplained, hide{row.User, row.Item})
		}
	})
	if err != nil || len(unexplained) == 0 {
		return err
	}

	ids := map[string]bool{}
	for h := range unexplained {
		ids[h.user] = true
	}
	names := quoted(slices.Sorted(maps.Keys(ids))[:min(len(ids), maxNamedUsers)])
	if more := len(ids) - maxNamedUsers; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}

	a.Warn(fmt.Sprintf("%q keeps the items that deleted users hid in the target after their deletion in the source: %s; "+
		"if those came from an older export or a lagging copy, delete these users in the target too", collection, names))
	return nil
}
