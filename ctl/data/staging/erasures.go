package staging

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Erasures describes the user deletions that a restore repeats.
type Erasures struct {
	// Users is the number of users whose deletion the restored data lacks, as far as the store's erasure files tell.
	Users int `json:"users"`
	// KnownUntil is the time up to which the store knows of deletions.
	KnownUntil time.Time `json:"known_until,omitzero"`
	// Counted is false if the restore may erase more users than that, because the store was not read in full.
	Counted bool `json:"counted"`

	unread     []error
	hasEarlier bool // another history has deleted some of those users before the target
}

// UnreadDeletions is the refusal code, and the name for --override, of the check that a restore or a copy gets
// all of the store's later deletions.
const UnreadDeletions = "unread_deletions"

// CheckErasures is like archive.CheckErasures, but returns a *cmderr.RefusedError.
func CheckErasures(unread []error) error {
	if err := archive.CheckErasures(unread); err != nil {
		return &cmderr.RefusedError{Code: UnreadDeletions, Detail: err.Error()}
	}
	return nil
}

// PlanErasures counts the deletions that follow the restore r. It returns the refusal of CheckErasures, if any.
func PlanErasures(ctx context.Context, store backup.Store, r archive.Resolved) (Erasures, error) {
	scope := archive.Scope{History: r.Backup.History, Upto: r.Upto}
	stored, err := archive.ReadErasures(ctx, store, scope, nil)
	if err != nil {
		return Erasures{}, err
	}

	// The restore would refuse only after the operator has stopped the cluster.
	if stored.HidesDamage && stored.Unreplayed {
		verified, err := archive.ReadErasures(ctx, store, scope, archive.DryReplay(store))
		if err != nil {
			return Erasures{}, err
		}
		stored.Unread = verified.Unread
	}
	if err := CheckErasures(stored.Unread); err != nil {
		return Erasures{}, err
	}

	// A restored cluster begins with tombstones that are later than its last write, and its backups have them.
	included := r.LastWrite
	if r.Backup.Until.After(included) {
		included = r.Backup.Until
	}

	after := ident.MakeStamp(max(included.UnixMilli(), 0) + 1)
	missing, isExact := missingErasures(stored, after)
	return Erasures{
		Users: missing.Users(), KnownUntil: stored.Until, Counted: isExact && !stored.Unreplayed,
		unread: stored.Unread, hasEarlier: len(missing.Since(after)) < len(missing),
	}, nil
}

// missingErasures returns the stored deletions that a restore repeats if its data has the writes before the stamp after.
// It returns false if the restore may repeat others too.
//
// Time alone does not decide that. The data also lacks what another history, such as a staging copy, has deleted earlier.
func missingErasures(stored archive.StoredErasures, after ident.Stamp) (_ entity.Erasures, isExact bool) {
	var salt entity.Salt
	for _, e := range stored.Own {
		salt = cmp.Or(salt, e.Salt)
	}

	included := slices.DeleteFunc(slices.Clone(stored.Own), func(e entity.Erasure) bool { return e.Stamp >= after })
	for i := range included {
		included[i].Private = false // Another history may have the same deletion as a public one, which erases nothing more.
	}
	missing := stored.Users.For(salt).Without(included)
	if salt != (entity.Salt{}) {
		return missing, true
	}

	// Without the data's salt, an earlier deletion may come from an unrelated cluster, and would then be ignored.
	later := missing.Since(after)
	return later, len(later) == len(missing)
}

// Lines returns what the operator should know before the restore.
func (e Erasures) Lines() []string {
	line := "users who were deleted after this point are erased again, as far as the store knows of them"
	if e.Counted {
		line = fmt.Sprintf("the restore erases %s deleted after this point", words.Plural(e.Users, "user"))
	}
	if e.Counted && e.hasEarlier {
		line += ", or earlier in another of the store's histories, such as a staging copy's"
	}
	if e.Counted && !e.KnownUntil.IsZero() {
		line += "; the store knows of deletions up to " + e.KnownUntil.UTC().Format(time.RFC3339)
	}

	lines := []string{line}
	for _, err := range e.unread {
		lines = append(lines, archive.ComeBack(err))
	}
	return lines
}
