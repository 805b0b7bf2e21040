package restore

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// A restore repeats the user deletions that the store has from after its target. All members must repeat the same ones,
// but the store may grow while they start, and each may have its own copy. The deletions are therefore part of the
// topology digest, and members whose digests differ exchange them and take the union.

// erasures holds the user deletions that a member repeats. The set that it points to is never modified.
type erasures struct {
	mu    sync.Mutex
	users entity.Erasures
}

func (e *erasures) get() entity.Erasures {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.users
}

func (e *erasures) set(users entity.Erasures) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.users = users
}

// ReadErasures finds the user deletions that Create must repeat. If the store has some only in its later data, it
// restores that into scratch.Dir, which it removes again.
func (b *Backup) ReadErasures(ctx context.Context, scratch state.Options) error {
	stored, err := archive.ReadErasures(ctx, b.from, archive.Scope{History: b.History, Upto: b.Upto}, func(ctx context.Context, p archive.Plan) (entity.Erasures, error) {
		scratch.Logger.Info("restore is looking for deleted users in later data", "backup", p.Backup.Short(), "index", p.Range.LastIndex)
		found, err := replay(ctx, b.from, p, scratch)
		return found.users, err
	})
	if err != nil {
		return err
	}

	for _, err := range stored.Unread {
		b.warnings = append(b.warnings, archive.ComeBack(err))
	}
	b.erasedUntil = stored.Until
	b.erasures.set(stored.Users)
	return nil
}

// replay returns the tombstones in the data that p leads to.
func replay(ctx context.Context, from backup.Store, p archive.Plan, scratch state.Options) (_ tombstones, err error) {
	if err := scratch.FS.RemoveAll(scratch.Dir); err != nil {
		return tombstones{}, err
	}
	defer func() { err = errors.Join(err, scratch.FS.RemoveAll(scratch.Dir)) }()

	a := attempt{
		Backup: p.Backup,
		of:     &Backup{from: from, Upto: p.Range.LastIndex},
		log:    &archive.LogReader{From: from, Base: p.Backup, Segments: p.Segments},
	}
	store, err := a.open(ctx, scratch, a.stateFiles())
	if mismatch, ok := errors.AsType[*apply.MismatchError](err); ok {
		return tombstones{}, &backup.DamagedError{Name: "backup " + p.Backup.Short(), Detail: mismatch.Error()}
	}
	if err != nil {
		return tombstones{}, err
	}
	defer closing.Into(&err, store)

	if _, err := a.advance(ctx, store, scratch.Logger); err != nil {
		return tombstones{}, err
	}

	view := store.NewView()
	defer closing.Into(&err, view)
	return tombstonesIn(view)
}

// erase repeats the deletions that the replicated state lacks, and returns them for the shards.
func (b *Backup) erase(store *state.Store, log *slog.Logger) (command.Erase, error) {
	view := store.NewView()
	missing, err := apply.MissingErasures(view, b.erasures.get())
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

// OfferErasures returns the deletions that this member would repeat, for another member's LearnErasures.
func (b *Backup) OfferErasures() []byte {
	target := b.digest([32]byte{})
	return append(target[:], b.erasures.get().Encode()...)
}

// LearnErasures adds the deletions that another member has offered, unless it restores other data. If that member
// belongs to the new cluster already, the set is final and replaces this one.
func (b *Backup) LearnErasures(offer []byte, isFinal bool) {
	target := b.digest([32]byte{})
	encoded, sameTarget := bytes.CutPrefix(offer, target[:])
	offered, err := entity.DecodeErasures(encoded)
	if !sameTarget || err != nil {
		return // The topology digests keep differing, which the member reports.
	}

	if !isFinal {
		offered = entity.MergeErasures(offered, b.erasures.get())
	}
	b.erasures.set(offered)
}
