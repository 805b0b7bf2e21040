package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/ident"
)

// Open finds what place names: DIRECTORY for the newest full backup, or DIRECTORY@TARGET as in archive.Split. It reads and
// verifies the log up to the target, so that a restore that cannot succeed is refused before the member has written anything.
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

// OpenIn is Open for a target in any store.
func OpenIn(ctx context.Context, store backup.Store, target archive.Target) (*Backup, error) {
	l, err := archive.Locate(ctx, store, target)
	if err != nil {
		return nil, err
	}
	b := &Backup{Backup: l.Backup, Upto: l.Backup.Index, from: store, target: l.Target}
	if !l.Target.NeedsLog() {
		if target.ID == "" {
			b.warnOfLog(ctx)
		}
		return b, nil
	}
	log := &logReader{from: store, base: l.Backup, segments: l.Log}
	b.Upto, err = b.resolve(ctx, log, l.Range.LastIndex)
	if err != nil {
		return nil, err
	}
	for _, d := range log.damaged {
		b.warnings = append(b.warnings, fmt.Sprintf("the restore does without a segment that cannot be read: %v", d.err))
	}
	b.segments = log.segments
	for _, other := range l.Backups {
		if other.ID != b.ID && other.History != "" && other.History == b.History && other.Index <= b.Upto {
			if p, _ := archive.Continue(other, b.segments); p.Range.LastIndex >= b.Upto {
				b.others = append(b.others, other)
			}
		}
	}
	return b, nil
}

// warnOfLog notes a warning if the store can restore more than the full backup. A log that cannot be listed does not prevent
// the restore of that backup.
func (b *Backup) warnOfLog(ctx context.Context) {
	switch r, further, err := archive.Further(ctx, b.from, b.Backup); {
	case err != nil:
		b.warnings = append(b.warnings, fmt.Sprintf("the store may have later writes than the full backup: %v", err))
	case further:
		b.warnings = append(b.warnings, fmt.Sprintf("the store has later writes than the full backup, which this restore leaves out: its log covers %s; "+
			"to restore them, start with an empty directory and --restore DIRECTORY@latest", r))
	}
}

// resolve reads the log up to the target, and returns the index of the target. end is the last index that the store has.
//
// A moment is the last write that was stamped up to it. Entries without a stamp that follow this write are left out, so that the
// result does not depend on how much of the later log a member finds in the store.
func (b *Backup) resolve(ctx context.Context, log *logReader, end uint64) (uint64, error) {
	moment := b.target.Moment
	if moment.IsZero() {
		if b.target.Index > 0 {
			end = b.target.Index
		}
		return end, log.read(ctx, b.Index, end, func([]*pb.Entry) error { return nil })
	}
	// Every write that was acknowledged before the moment is at or below the index certain.
	certain := end
	for _, s := range log.segments {
		if s.History == b.History && !s.Until.Before(moment) {
			certain = min(certain, s.Last)
		}
	}
	upto := b.Index
	err := log.read(ctx, b.Index, end, func(entries []*pb.Entry) error {
		for _, e := range entries {
			stamp, ok := command.StampOf(e.GetData())
			switch {
			case !ok || e.GetType() != pb.EntryNormal:
			case stamp.Millis() > moment.UnixMilli():
				return errLater
			default:
				upto = e.GetIndex()
			}
		}
		return nil
	})
	if unreadable, ok := errors.AsType[*unreadableError](err); ok && unreadable.after >= certain || errors.Is(err, errLater) {
		return upto, nil
	}
	return upto, err
}

// errLater ends the search for a moment at the first write that follows it.
var errLater = errors.New("the entry is later than the moment")

// Announce logs what is going to be restored, and what the operator should know about it.
func (b *Backup) Announce(log *slog.Logger) {
	attrs := []any{"backup", b.Short(), "backup_index", b.Index, "index", b.Upto}
	if b.target.NeedsLog() {
		attrs = append(attrs, "target", b.target.String())
	}
	log.Info("found the data to restore", attrs...)
	for _, w := range b.warnings {
		log.Warn(w)
	}
}

// bases returns the full backups from which the target can be reached, in the order in which they are tried.
func (b *Backup) bases() []backup.Backup { return slices.Concat([]backup.Backup{b.Backup}, b.others) }

// timeOf returns a stamp for a log line.
func timeOf(s ident.Stamp) string {
	if s == 0 {
		return "none"
	}
	return time.UnixMilli(s.Millis()).UTC().Format(time.RFC3339Nano)
}
