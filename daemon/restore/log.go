package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/snapshot"
)

// progressBytes is how much of the log is applied between two reports of progress.
const progressBytes = 64 << 20

// errEnough ends the reading of a file whose remaining entries are not needed.
var errEnough = errors.New("enough entries")

// logReader reads the log that continues a full backup: the part in the backup itself, and then the segments in the store. It
// holds about a megabyte of entries at a time.
type logReader struct {
	from     backup.Store
	base     backup.Backup
	segments []archive.Segment // in the order of archive.List
	// damaged has the errors of the segments that could not be read, in the order of the attempts.
	damaged []damagedSegment
}

type damagedSegment struct {
	archive.Segment
	err error
}

// unreadableError reports that a store has no sound copy of the entry that follows an index.
type unreadableError struct {
	after uint64
	cause error
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("read the log after index %d: %v", e.after, e.cause)
}

func (e *unreadableError) Unwrap() error { return e.cause }

// stateIndex returns the index of the replicated state in a full backup.
func stateIndex(b backup.Backup) uint64 {
	for _, f := range b.Part(backup.PartLog) {
		if log, ok := snapshot.ParseEntries(f.Name); ok {
			return log.After
		}
	}
	return b.Index
}

// read calls each with the entries in (after, upto], in order and at least one at a time. It never passes on an entry of a file
// with a wrong checksum. Errors: *unreadableError, those of the store, and those of each.
func (l *logReader) read(ctx context.Context, after, upto uint64, each func([]*pb.Entry) error) error {
	next := func(entries []*pb.Entry) error {
		entries = slices.DeleteFunc(entries, func(e *pb.Entry) bool { return e.GetIndex() <= after || e.GetIndex() > upto })
		if len(entries) == 0 || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		last := entries[len(entries)-1].GetIndex()
		if err := each(entries); err != nil {
			return err
		}
		after = last
		if after == upto {
			return errEnough
		}
		return nil
	}
	own := stateIndex(l.base)
	for after < upto {
		var err error
		switch {
		case after < own:
			err = l.readSegments(ctx, &after, own, next)
		case after < l.base.Index:
			err = l.readOwn(ctx, next)
		default:
			err = l.readSegments(ctx, &after, upto, next)
		}
		if err != nil && !errors.Is(err, errEnough) {
			return err
		}
	}
	return nil
}

// readOwn reads the log in a backup with parts.
func (l *logReader) readOwn(ctx context.Context, each func([]*pb.Entry) error) error {
	files := l.base.Part(backup.PartLog)
	log, _ := snapshot.ParseEntries(files[0].Name)
	return readVerified(log, func(w io.Writer) error { return backup.Read(ctx, l.from, files[0], w) }, each)
}

// readSegments reads segments until *after, which each advances, has reached upto. It returns early, for the caller to call it
// again, when a segment has turned out to be damaged.
func (l *logReader) readSegments(ctx context.Context, after *uint64, upto uint64, each func([]*pb.Entry) error) error {
	chain := l.chain(*after, upto)
	if len(chain) == 0 {
		return l.unreadable(*after)
	}
	for _, s := range chain {
		began := *after
		err := readVerified(snapshot.Entries{After: s.After, Last: s.Last}, func(w io.Writer) error { return archive.Read(ctx, l.from, s, w) }, each)
		if err == nil {
			continue
		}
		if _, damaged := errors.AsType[*backup.DamagedError](err); !damaged || *after != began {
			return fmt.Errorf("%s: %w", s.Name(), err)
		}
		// The follower may have merged it into another one since the store was listed.
		l.damaged = append(l.damaged, damagedSegment{s, err})
		l.segments, err = archive.List(ctx, l.from)
		return err
	}
	return nil
}

// chain returns segments that are not known to be damaged and lead from index after towards upto, as far as there is no gap.
func (l *logReader) chain(after, upto uint64) (chain []archive.Segment) {
	for rest := l.segments; after < upto; {
		best := archive.Segment{Last: after}
		for ; len(rest) > 0 && (rest[0].History != l.base.History || rest[0].After <= after); rest = rest[1:] {
			s := rest[0]
			if s.History == l.base.History && s.Last > best.Last && !slices.ContainsFunc(l.damaged, func(d damagedSegment) bool { return d.Name() == s.Name() }) {
				best = s
			}
		}
		if best.Last == after {
			break
		}
		chain, after = append(chain, best), best.Last
	}
	return chain
}

// reaches reports whether the names of the files promise the entries from index after up to the replicated state of the backup.
func (l *logReader) reaches(after uint64) bool {
	own := stateIndex(l.base)
	chain := l.chain(after, own)
	return after >= own || len(chain) > 0 && chain[len(chain)-1].Last >= own
}

// unreadable returns the reason why no segment has the entry that follows index after.
func (l *logReader) unreadable(after uint64) error {
	var causes []error
	for _, d := range l.damaged {
		if d.After <= after && after < d.Last {
			causes = append(causes, d.err)
		}
	}
	if len(causes) > 0 {
		return &unreadableError{after, errors.Join(causes...)}
	}
	if gap := archive.GapAfter(l.segments, l.base.History, after); gap != nil {
		return &unreadableError{after, gap}
	}
	return &unreadableError{after, errors.New("the store has no segment with the next entry")}
}

// readVerified calls each with the entries of a file, which copyTo writes and verifies. The file is read twice, because its
// checksum is only known at its end, and it may be too large for memory.
func readVerified(log snapshot.Entries, copyTo func(io.Writer) error, each func([]*pb.Entry) error) error {
	if err := copyTo(io.Discard); err != nil {
		return err
	}
	r, w := io.Pipe()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_ = w.CloseWithError(copyTo(w)) // always nil
	}()
	err := log.Read(r, each)
	_ = r.Close() // always nil; it ends the copy
	<-copied
	return err
}

// withProgress returns each with reports of how far the log is applied to what, on the way to index upto.
func withProgress(log *slog.Logger, what string, upto uint64, each func([]*pb.Entry) error) func([]*pb.Entry) error {
	bytes := 0
	return func(entries []*pb.Entry) error {
		if err := each(entries); err != nil {
			return err
		}
		for _, e := range entries {
			bytes += len(e.GetData())
		}
		if at := entries[len(entries)-1].GetIndex(); bytes >= progressBytes && at < upto {
			log.Info("restore is applying the log", "to", what, "index", at, "entries_left", upto-at)
			bytes = 0
		}
		return nil
	}
}
