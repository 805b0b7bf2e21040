package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/ident"
)

// Resolved is a Location whose log was read up to the target.
type Resolved struct {
	Location
	// Upto is the last entry that a restore applies.
	Upto uint64
	// Unread has the errors of damaged segments, whose entries other segments have.
	Unread []error
}

// Resolve decides what a restore to t contains. It is Locate, and then reads and verifies the log up to the target, so an encrypted
// store needs its identity. Errors: those of Locate and of LogReader.Read, and *DoubtError.
func Resolve(ctx context.Context, from backup.Store, t Target) (Resolved, error) {
	l, err := Locate(ctx, from, t)
	r := Resolved{Location: l, Upto: l.Backup.Index}
	if err != nil || !l.Target.NeedsLog() {
		return r, err
	}
	log := &LogReader{From: from, Base: l.Backup, Segments: l.Log}
	if l.Target.Moment.IsZero() {
		r.Upto = l.Range.LastIndex
		if l.Target.Index > 0 {
			r.Upto = l.Target.Index
		}
		err = log.Read(ctx, l.Backup.Index, r.Upto, func([]Entry) error { return nil })
	} else {
		r.Upto, err = log.indexAt(ctx, l.Target.Moment, l.Range.LastIndex)
	}
	r.Log = log.Segments
	for _, d := range log.damaged {
		r.Unread = append(r.Unread, d.err)
	}
	return r, err
}

// DoubtError refuses a moment because some writes may have been made before it or after it: their leader could not confirm its time
// with the clocks of a majority.
type DoubtError struct {
	Moment time.Time
	// Before is the last entry that is surely before the moment; 0: the log that was read has none. The entries after it, up to
	// Through at least, are in doubt.
	Before, Through uint64
}

func (e *DoubtError) Error() string {
	choice := fmt.Sprintf("index=%d includes the writes whose time is uncertain", e.Through)
	if e.Before > 0 {
		choice = fmt.Sprintf("index=%d is before the writes whose time is uncertain, index=%d includes them up to that point, and any index in between can be restored", e.Before, e.Through)
	}
	return fmt.Sprintf("%s cannot be restored exactly: the voters' clocks disagreed, so the time of the writes around it is uncertain; %s", Target{Moment: e.Moment}, choice)
}

// errLater ends the search for a moment at the first write that follows it.
var errLater = errors.New("the entry is later than the moment")

// indexAt returns the last write that was stamped up to a moment. end is the last index that the store has. Entries without a stamp
// that follow this write are left out, so that the result does not depend on how much of the later log a member finds in the store.
//
// The log is in the order of time. So the result is exact if that write was not made later than its stamp, and the next one not earlier.
func (l *LogReader) indexAt(ctx context.Context, moment time.Time, end uint64) (uint64, error) {
	// Every write that was acknowledged before the moment is at or below the index certain.
	certain := end
	for _, s := range l.Segments {
		if s.History == l.Base.History && !s.Until.Before(moment) {
			certain = min(certain, s.Last)
		}
	}
	upto, doubt := l.Base.Index, DoubtError{Moment: moment, Through: l.Base.Index}
	if !l.Base.StampInDoubt {
		doubt.Before = upto
	}
	err := l.Read(ctx, l.Base.Index, end, func(entries []Entry) error {
		for _, e := range entries {
			stamp, how, ok := e.Stamp()
			switch {
			case !ok:
			case stamp.After(moment):
				if how == ident.MayDiffer {
					doubt.Through = e.Index
				}
				return errLater
			case how == ident.Exact:
				upto, doubt.Before, doubt.Through = e.Index, e.Index, e.Index
			default:
				upto, doubt.Through = e.Index, e.Index
			}
		}
		return nil
	})
	if unreadable, ok := errors.AsType[*UnreadableError](err); ok && unreadable.after >= certain || errors.Is(err, errLater) {
		err = nil
	}
	if err == nil && doubt.Before != doubt.Through {
		return 0, &doubt
	}
	return upto, err
}
