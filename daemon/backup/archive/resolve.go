package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// Resolved is a Location whose log was read up to the target.
type Resolved struct {
	Location
	// Upto is the last entry that a restore applies.
	Upto uint64
	// LastWrite is the timestamp of the last write up to there, or the target time.
	LastWrite time.Time
	// Unread holds the errors for corrupt segments whose entries were available from other segments.
	Unread []error

	activated ident.Capabilities // by the log between the full backup and Upto
}

// Capabilities returns the names of the capabilities that the restored data uses, as far as the store records them.
func (r Resolved) Capabilities() []string {
	names := slices.Clone(r.Backup.Capabilities)
	for _, name := range r.activated.Names() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// activation is a log entry that activates capabilities.
type activation struct {
	index        uint64
	capabilities ident.Capabilities
}

// activationsIn returns the activations among entries.
func activationsIn(entries []Entry) (found []activation) {
	for _, e := range entries {
		if e.Type != 0 || len(e.Data) == 0 || command.Kind(e.Data[0]) != command.KindFeature {
			continue
		}

		// The member that applies an invalid entry reports it.
		if decoded, err := command.Decode(e.Data); err == nil && decoded.Features != 0 {
			found = append(found, activation{e.Index, decoded.Features})
		}
	}
	return found
}

// Resolve determines which entries a restore to t includes. It calls Locate, then reads and verifies the log
// up to the target, so an encrypted store needs its identity. Besides the errors of Locate and
// LogReader.Read, it may return a *DoubtError.
func Resolve(ctx context.Context, from backup.Store, t Target) (Resolved, error) {
	l, err := Locate(ctx, from, t)
	r := Resolved{Location: l, Upto: l.Backup.Index, LastWrite: l.Backup.Stamp}
	if err != nil || !l.Target.NeedsLog() {
		return r, err
	}
	log := &LogReader{From: from, Base: l.Backup, Segments: l.Log}
	if l.Target.Moment.IsZero() {
		r.Upto = l.Range.LastIndex
		if l.Target.Index > 0 {
			r.Upto = l.Target.Index
		}
		intact := begin(l.Backup)
		err = log.Read(ctx, l.Backup.Index, r.Upto, func(entries []Entry) error {
			for _, e := range entries {
				intact.Range.LastIndex = e.Index
				if stamp, _, ok := e.Stamp(); ok {
					r.LastWrite = stamp
				}
			}
			return nil
		})
		if err != nil && ctx.Err() == nil {
			err = advise(err, intact.End())
		}
	} else {
		r.LastWrite = l.Target.Moment
		r.Upto, err = log.indexAt(ctx, l.Target.Moment, l.Range.LastIndex)
	}
	for _, a := range log.activations {
		if a.index <= r.Upto { // The search for a timestamp reads further.
			r.activated |= a.capabilities
		}
	}
	r.Log = log.Segments
	for _, d := range log.damaged {
		r.Unread = append(r.Unread, d.err)
	}
	return r, err
}

// DoubtError reports that some writes could be on either side of the target time, because their leader could
// not confirm its clock with a majority.
type DoubtError struct {
	Moment time.Time
	// Before is the last entry known to precede Moment, or 0 if none was read. The entries after it, up to at
	// least Through, are in doubt.
	Before, Through uint64
}

func (e *DoubtError) Error() string {
	choice := fmt.Sprintf("index=%d includes the writes whose time is uncertain", e.Through)
	if e.Before > 0 {
		choice = fmt.Sprintf("index=%d is before the writes whose time is uncertain, index=%d includes them up to that point, and any index in between can be restored", e.Before, e.Through)
	}
	return fmt.Sprintf("%s cannot be restored exactly: the voters' clocks disagreed, so the time of the writes around it is uncertain; %s", Target{Moment: e.Moment}, choice)
}

// errLater stops the scan at the first write after the target time.
var errLater = errors.New("the entry is later than the moment")

// indexAt returns the index of the last write timestamped at or before moment. end is the last index in the
// store. Later entries without a timestamp are excluded, so that the result does not depend on how much of
// the log a member finds in the store.
//
// The log is in time order, so the result is exact if that write happened no later than its timestamp, and
// the next write no earlier than its own.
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
