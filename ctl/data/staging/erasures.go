package staging

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Erasures describes the user deletions that a restore repeats.
type Erasures struct {
	// Users is the number of users who were deleted after the target, as far as the store's erasure files tell.
	Users int `json:"users"`
	// KnownUntil is the time up to which the store knows of deletions.
	KnownUntil time.Time `json:"known_until,omitzero"`
	// Counted is false if the restore may erase more users than that, because the store was not read in full.
	Counted bool `json:"counted"`

	unread []error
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
	stored, err := archive.ReadErasures(ctx, store, archive.Scope{History: r.Backup.History, Upto: r.Upto}, nil)
	if err != nil {
		return Erasures{}, err
	}
	if err := CheckErasures(stored.Unread); err != nil {
		return Erasures{}, err
	}

	// A restored cluster begins with tombstones that are later than its last write, and its backups have them.
	included := r.LastWrite
	if r.Backup.Until.After(included) {
		included = r.Backup.Until
	}

	later := stored.Users.Since(ident.MakeStamp(max(included.UnixMilli(), 0) + 1))
	return Erasures{Users: later.Users(), KnownUntil: stored.Until, Counted: !stored.Unreplayed, unread: stored.Unread}, nil
}

// Lines returns what the operator should know before the restore.
func (e Erasures) Lines() []string {
	line := "users who were deleted after this point are erased again, as far as the store knows of them"
	if e.Counted {
		line = fmt.Sprintf("the restore erases %s deleted after this point", words.Plural(e.Users, "user"))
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
