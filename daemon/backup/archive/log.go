package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidaldb/tidal/daemon/backup"
)

// errEnough stops reading a file whose remaining entries are not needed.
var errEnough = errors.New("enough entries")

// LogReader reads the log that continues a full backup: the part in the backup itself, and then the segments in the store. It
// holds about a megabyte of entries at a time.
type LogReader struct {
	From     backup.Store
	Base     backup.Backup
	Segments []Segment // in the order of List; they are listed again if one cannot be read
	// damaged lists the segments that could not be read, in the order they were tried.
	damaged []damagedSegment
	// activations lists the entries read so far that activate capabilities.
	activations []activation
}

type damagedSegment struct {
	Segment
	err error
}

// UnreadableError reports that a store has no intact copy of the next log entry.
type UnreadableError struct {
	after uint64
	cause error
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("read the log after index %d: %v", e.after, e.cause)
}

func (e *UnreadableError) Unwrap() error { return e.cause }

// StateIndex returns the index of the replicated state in a full backup.
func StateIndex(b backup.Backup) uint64 {
	for _, f := range b.Part(backup.PartLog) {
		if log, ok := ParseEntries(f.Name); ok {
			return log.After
		}
	}
	return b.Index
}

// Read calls each with non-empty batches of the entries in (after, upto], in order. It never delivers entries
// from a file with a bad checksum. It returns an *UnreadableError if there is no intact copy of an entry.
func (l *LogReader) Read(ctx context.Context, after, upto uint64, each func([]Entry) error) error {
	next := func(entries []Entry) error {
		entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Index <= after || e.Index > upto })
		if len(entries) == 0 || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		last := entries[len(entries)-1].Index
		l.activations = append(l.activations, activationsIn(entries)...)
		if err := each(entries); err != nil {
			return err
		}
		after = last
		if after == upto {
			return errEnough
		}
		return nil
	}
	own := StateIndex(l.Base)
	for after < upto {
		var err error
		switch {
		case after < own:
			err = l.readSegments(ctx, &after, own, next)
		case after < l.Base.Index:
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

// readOwn reads the log contained in a multi-part backup.
func (l *LogReader) readOwn(ctx context.Context, each func([]Entry) error) error {
	files := l.Base.Part(backup.PartLog)
	log, _ := ParseEntries(files[0].Name)
	return readVerified(log, func(w io.Writer) error { return backup.Read(ctx, l.From, files[0], w) }, each)
}

// readSegments reads segments until *after, which each advances, has reached upto. It returns early, for the caller to call it
// again, when a segment has turned out to be damaged.
func (l *LogReader) readSegments(ctx context.Context, after *uint64, upto uint64, each func([]Entry) error) error {
	chain := l.chain(*after, upto)
	if len(chain) == 0 {
		return l.unreadable(*after)
	}
	for _, s := range chain {
		began := *after
		err := readVerified(Entries{After: s.After, Last: s.Last}, func(w io.Writer) error { return Read(ctx, l.From, s, w) }, each)
		if err == nil {
			continue
		}
		if _, damaged := errors.AsType[*backup.DamagedError](err); !damaged || *after != began {
			return fmt.Errorf("%s: %w", s.Name(), err)
		}
		// The follower may have merged it into another one since the store was listed.
		l.damaged = append(l.damaged, damagedSegment{s, err})
		l.Segments, err = List(ctx, l.From)
		return err
	}
	return nil
}

// chain returns segments that are not known to be damaged and lead from index after towards upto, as far as there is no gap.
func (l *LogReader) chain(after, upto uint64) (chain []Segment) {
	for rest := l.Segments; after < upto; {
		best := Segment{Last: after}
		for ; len(rest) > 0 && (rest[0].History != l.Base.History || rest[0].After <= after); rest = rest[1:] {
			s := rest[0]
			if s.History == l.Base.History && s.Last > best.Last && !slices.ContainsFunc(l.damaged, func(d damagedSegment) bool { return d.Name() == s.Name() }) {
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

// Reaches reports whether, judging by file names, the store contains the entries from index after up to the
// backup's replicated state.
func (l *LogReader) Reaches(after uint64) bool {
	own := StateIndex(l.Base)
	chain := l.chain(after, own)
	return after >= own || len(chain) > 0 && chain[len(chain)-1].Last >= own
}

// unreadable returns the reason why no segment has the entry that follows index after.
func (l *LogReader) unreadable(after uint64) error {
	var causes []error
	for _, d := range l.damaged {
		if d.After <= after && after < d.Last {
			causes = append(causes, d.err)
		}
	}
	if len(causes) > 0 {
		return &UnreadableError{after, errors.Join(causes...)}
	}
	if gap := GapAfter(l.Segments, l.Base.History, after); gap != nil {
		return &UnreadableError{after, gap}
	}
	return &UnreadableError{after, errors.New("the store has no segment with the next entry")}
}

// readVerified calls each with the entries of a file, which copyTo writes and verifies. The file is read twice, because its
// checksum is only known at its end, and it may be too large for memory.
func readVerified(log Entries, copyTo func(io.Writer) error, each func([]Entry) error) error {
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
