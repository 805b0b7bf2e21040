package restore

import (
	"context"
	"errors"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// ReadErasures finds the user deletions that Create must repeat. If the store has some only in its later data, it
// restores that into scratch.Dir, which it removes again. It fails if some are only in a corrupt erasure file.
func (b *Backup) ReadErasures(ctx context.Context, scratch state.Options) error {
	stored, err := archive.ReadErasures(ctx, b.from, archive.Scope{History: b.History, Upto: b.Upto}, func(ctx context.Context, p archive.Plan) (entity.Erasures, error) {
		scratch.Logger.Info("restore is looking for deleted users in later data", "backup", p.Backup.Short(), "index", p.Range.LastIndex)
		found, err := replay(ctx, b.from, p, scratch)
		return found.users, err
	})
	if err != nil {
		return err
	}
	if err := archive.CheckErasures(stored.Unread); err != nil {
		return err
	}

	for _, err := range stored.Unread {
		b.warnings = append(b.warnings, archive.ComeBack(err))
	}
	b.erasedUntil = stored.Until
	b.histories = stored.Histories
	b.erasures = stored.Users
	return nil
}

// replay returns the retained part of the data that p leads to.
func replay(ctx context.Context, from backup.Store, p archive.Plan, scratch state.Options) (_ retained, err error) {
	if err := scratch.FS.RemoveAll(scratch.Dir); err != nil {
		return retained{}, err
	}
	defer func() { err = errors.Join(err, scratch.FS.RemoveAll(scratch.Dir)) }()

	a := attempt{
		Backup: p.Backup,
		of:     &Backup{from: from, Upto: p.Range.LastIndex},
		log:    &archive.LogReader{From: from, Base: p.Backup, Segments: p.Segments},
	}
	store, err := a.open(ctx, scratch, a.stateFiles())
	if mismatch, ok := errors.AsType[*apply.MismatchError](err); ok {
		return retained{}, &backup.DamagedError{Name: "backup " + p.Backup.Short(), Detail: mismatch.Error()}
	}
	if err != nil {
		return retained{}, err
	}
	defer closing.Into(&err, store)

	if _, err := a.advance(ctx, store, scratch.Logger); err != nil {
		return retained{}, err
	}

	view := store.NewView()
	defer closing.Into(&err, view)
	return retainedIn(view)
}

// erase repeats the deletions that the replicated state lacks, and returns them for the shards.
func (b *Backup) erase(store *state.Store, log *slog.Logger) (command.Erase, error) {
	view := store.NewView()
	missing, err := apply.MissingErasures(view, b.erasures)
	if err := errors.Join(err, view.Close()); err != nil || len(missing) == 0 {
		return command.Erase{}, err
	}

	log.Info("restore is erasing the users who were deleted after its target", "users", missing.Users())
	m, err := apply.New(store)
	if err != nil {
		return command.Erase{}, err
	}

	e := command.Erase{Users: missing, LastWrite: store.Position().Stamp}
	return e, m.Erase(e)
}
