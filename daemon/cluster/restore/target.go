package restore

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Open opens the backup at place, which is DIRECTORY[@TARGET] as in archive.Split. It reads and verifies the
// log up to the target, so that an impossible restore fails before the member has written anything.
func Open(ctx context.Context, place string) (*Backup, error) {
	dir, target, err := archive.Split(place)
	if err != nil {
		return nil, err
	}
	store, err := backup.Open(dir)
	if err != nil {
		return nil, err
	}
	b, err := OpenIn(ctx, store, target)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return b, nil
}

// OpenIn is like Open, for a target in any kind of store.
func OpenIn(ctx context.Context, store backup.Store, target archive.Target) (*Backup, error) {
	l, err := archive.Resolve(ctx, store, target)
	if err != nil {
		return nil, err
	}
	b := &Backup{Backup: l.Backup, Upto: l.Upto, from: store, target: l.Target}
	if ambiguity := l.Ambiguity(); ambiguity != "" {
		b.warnings = append(b.warnings, ambiguity)
	}
	if err := b.readPolicies(ctx); err != nil {
		return nil, err
	}
	if !l.Target.NeedsLog() {
		return b, nil
	}
	for _, err := range l.Unread {
		b.warnings = append(b.warnings, fmt.Sprintf("the restore does without a segment that cannot be read: %v", err))
	}
	b.segments = l.Log
	for _, other := range l.Backups {
		if other.ID != b.ID && other.History != "" && other.History == b.History && other.Index <= b.Upto {
			if p, _ := archive.Continue(other, b.segments); p.Range.LastIndex >= b.Upto {
				b.others = append(b.others, other)
			}
		}
	}
	return b, nil
}

// Announce logs the backup and target that will be restored, along with any warnings.
func (b *Backup) Announce(log *slog.Logger) {
	attrs := []any{"backup", b.Short(), "backup_index", b.Index, "index", b.Upto}
	if b.target.NeedsLog() {
		attrs = append(attrs, "target", b.target.String())
	}
	if !b.erasedUntil.IsZero() {
		attrs = append(attrs, "deletions_known_until", b.erasedUntil.UTC().Format(time.RFC3339))
	}
	log.Info("found the data to restore", attrs...)
	for _, w := range b.warnings {
		log.Warn(w)
	}
}

// bases returns the full backups that can serve as a base for the target, in order of preference.
func (b *Backup) bases() []backup.Backup { return slices.Concat([]backup.Backup{b.Backup}, b.others) }

// timeOf formats s for logging.
func timeOf(s ident.Stamp) string {
	if s == 0 {
		return "none"
	}
	return time.UnixMilli(s.Millis()).UTC().Format(time.RFC3339Nano)
}
