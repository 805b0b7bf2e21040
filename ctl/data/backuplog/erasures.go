package backuplog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/command"
)

// Erasure is a request to delete a user.
type Erasure struct {
	User       string
	Collection string // empty for all collections
}

// Erasures holds the user deletions that a restore undoes.
type Erasures struct {
	// All lists each deletion once, in the order in which they were found.
	All []Erasure
	// LogUntil is when the examined log ends, or zero if there is none. Nothing is known of later deletions.
	LogUntil time.Time
	// Unread is why part of that log was not examined, or nil.
	Unread error
	// EarlierCluster is the id of a cluster that used the store before the target's did, and whose log is still there.
	// Its deletions are not examined, because the store does not say to which point it was restored.
	EarlierCluster string

	seen map[Erasure]bool
}

// Users returns the number of distinct users.
func (e *Erasures) Users() int {
	users := map[string]bool{}
	for _, erasure := range e.All {
		users[erasure.User] = true
	}
	return len(users)
}

// ErasuresAfter finds the user deletions in a store's log that follow the entry at index in base's history. That includes
// later histories, apart from those of the cluster with the id except, which may be empty. If ctx ends, it returns what
// it has found so far.
func ErasuresAfter(ctx context.Context, store backup.Store, base backup.Backup, index uint64, except string) (*Erasures, error) {
	segments, err := archive.List(ctx, store)
	if err != nil {
		return nil, err
	}
	catalog, err := backup.Scan(ctx, store)
	if err != nil {
		return nil, err
	}

	found := &Erasures{EarlierCluster: earlierCluster(catalog.All(), segments, base), seen: map[Erasure]bool{}}
	end := found.read(ctx, store, base, segments, index)

	isBeyondLog := func(b backup.Backup) bool { return b.SameHistory(base) && b.Index > end }
	if found.LogUntil.IsZero() {
		found.noteUnread(fmt.Errorf("the store has no log after the target in its history, %s", api.ShortHistory(base.History)))
	} else if slices.ContainsFunc(catalog.All(), isBeyondLog) {
		found.noteUnread(fmt.Errorf("the log ends at index %d, before the store's last full backup", end))
	}

	// The catalog has the newest history first.
	done := map[string]bool{}
	for _, b := range catalog.All() {
		if b.SameHistory(base) {
			break
		}
		if !done[b.History] && b.ClusterID != except {
			done[b.History] = true
			found.noteUnread(fmt.Errorf("history %s began with a recovery or a restore, and its log only starts at its first backup",
				api.ShortHistory(b.History)))
			found.read(ctx, store, b, segments, 0)
		}
	}
	return found, nil
}

// earlierCluster returns the id of the latest other cluster that precedes base in backups and has log segments, or "".
// backups must be ordered newest first.
func earlierCluster(backups []backup.Backup, segments []archive.Segment, base backup.Backup) string {
	first := slices.IndexFunc(backups, base.SameHistory)
	for _, b := range backups[first+1:] {
		hasLog := slices.ContainsFunc(segments, func(s archive.Segment) bool { return s.History == b.History })
		if b.ClusterID != base.ClusterID && hasLog {
			return b.ClusterID
		}
	}
	return ""
}

// read examines the entries after index in base's history, skipping any gaps. It returns the last index.
func (e *Erasures) read(ctx context.Context, store backup.Store, base backup.Backup, segments []archive.Segment, index uint64) uint64 {
	log := &archive.LogReader{From: store, Base: base, Segments: segments}
	for _, s := range segments {
		if s.History != base.History || s.Last <= index || ctx.Err() != nil {
			continue
		}

		if s.Until.After(e.LogUntil) {
			e.LogUntil = s.Until
		}
		if index > 0 && s.After > index {
			e.noteUnread(&archive.GapError{History: s.History, After: index, Last: s.After})
		}
		e.noteUnread(log.Read(ctx, max(index, s.After), s.Last, e.add))
		index = s.Last
	}
	e.noteUnread(context.Cause(ctx))
	return index
}

func (e *Erasures) noteUnread(err error) {
	if e.Unread == nil {
		e.Unread = err
	}
}

func (e *Erasures) add(entries []archive.Entry) error {
	var unknown error
	for _, entry := range entries {
		if entry.Type != 0 {
			continue
		}
		decoded, err := command.Decode(entry.Data)
		if err != nil {
			unknown = errors.Join(unknown, err)
			continue
		}

		for records, ok := decoded.Writes.Next(); ok; records, ok = decoded.Writes.Next() {
			e.addWrite(&records)
		}
	}

	e.noteUnread(unknown)
	return nil
}

func (e *Erasures) addWrite(records *command.Records) {
	for records.Next() {
		switch records.Kind() {
		case command.RecordDeleteUser, command.RecordTimedDeleteUser, command.RecordDatedDeleteUser:
			e.addDeletion(records.DeleteUser())
		case command.RecordBuryUser:
			e.addDeletion(records.BuryUser().Deletion())
		case command.RecordPurgeHistory:
			e.noteUnread(errors.New("a merge has deleted users whose ids are not in the log; repeat that merge"))
		default:
		}
	}
}

func (e *Erasures) addDeletion(deletion command.DeleteUser) {
	erasure := Erasure{User: strings.Clone(deletion.User)}
	if !deletion.Everywhere {
		erasure.Collection = strings.Clone(deletion.Collection)
	}

	if !e.seen[erasure] {
		e.seen[erasure] = true
		e.All = append(e.All, erasure)
	}
}
