// Package load bulk-loads lines in the POST /ingest format into a cluster, in order and in bounded memory.
//
// Lines are sent in batches, called parts, of less than 1 MiB. Each part is an ordinary request, so loads
// work through a buffering reverse proxy. After a failure, the load fails over to another endpoint.
//
// A named load (a source) has exactly-once semantics. The cluster stores the source's position in the same
// log entry as its lines: the number of lines that it has decided (applied or refused), and their digest. It
// applies a part only if the part starts at that position. Retries are therefore harmless, and loading the
// same input again resumes where the earlier load stopped.
package load

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// ByContent is a value for Job.Source that names the source after a hash of its first line. The same rows are
// then recognized regardless of the file's name.
const ByContent = "\x00content"

// DefaultPatience is the default of Job.Patience.
const DefaultPatience = 2 * time.Minute

// Line is one line of the input. Run copies its slices.
type Line struct {
	// Text is a JSON object without line breaks. It must be the same in every run. Empty text only advances the cursor.
	Text []byte
	// Number and Raw are opaque to this package, and are returned in a Refusal.
	Number uint64
	Raw    []byte
	// Cursor is where the input resumes after this line, if Job.From is set. It is at most api.MaxMarkBytes
	// long. If it is empty, the previous line's cursor applies.
	Cursor string
}

// Refusal is a line that the cluster refused. Its slices are valid during the callback.
type Refusal struct {
	Line
	Code   api.Code
	Detail string
}

// Position records how much of a source has been loaded.
type Position = api.SourcePosition

// Job describes a load. Its callbacks are optional. They are called one at a time, but concurrently with the iterator.
type Job struct {
	// Collection is the existing collection that stores the source's position. Empty means the default
	// collection. Each line must still specify its own collection.
	Collection string
	// Source is the name under which the position is stored, or ByContent. If it is empty, no position is stored, and lines may be
	// applied twice after a failure, which suits items and embeddings.
	Source string
	// Aliases are additional names under which Earlier finds the source. Each is stored as a separate source.
	Aliases []string
	// Again deletes the stored position first, so that all lines are applied again. It has no effect with From.
	Again bool
	// From is for seekable inputs, such as a change feed. It must be Source's stored position, and the input
	// must start after its Mark. The cluster then stores the last line's Cursor instead of a digest.
	From *Position

	// Feed means that the lines come from a change feed. The cluster reads each part independently, so the
	// caller must omit changes that a preceding snapshot already contains.
	Feed bool
	// Nested means that an item's attributes are in its attrs field.
	Nested bool
	// Undated means that signals without a timestamp may be of any age, so the cluster anonymizes those of deleted users.
	// It requires a Source, and a cluster that uses the dated capability.
	Undated bool
	// Merge means that the lines are items whose attributes are JSON Merge Patches. Source must be empty.
	Merge bool

	// Rewrite, if not nil, transforms a part's lines before they are sent. It must not modify its argument,
	// and must return the same number of lines in no more bytes. It requires a Source, whose digest covers
	// the original lines.
	Rewrite func(lines []byte) []byte

	// Patience is how long the load keeps retrying without progress. Zero means DefaultPatience, and a
	// negative value means forever.
	Patience time.Duration

	// Progress is called after each part.
	Progress func(Result)
	// Refused is called for each refused line, in order. Returning an error stops the load.
	Refused func(Refusal) error
	// RefusedEarlier is like Refused, but for skipped lines that were refused during another load. The
	// cluster stores only the most recent refusals.
	RefusedEarlier func(Refusal) error
	// Interrupt is called when the load has failed. Run cannot return while the iterator blocks, so this should unblock it.
	Interrupt func()
}

func (job Job) withDefaults() Job {
	job.Collection = cmp.Or(job.Collection, api.DefaultCollection)
	return job
}

// Result counts the lines that the cluster has decided. Lines is Skipped + Applied + Refused. If two
// concurrent loads of the same input lose responses, both may count a line as applied.
type Result struct {
	Lines   uint64
	Skipped uint64 // already decided during another load
	Applied uint64
	Refused uint64

	// RefusedEarlier counts the skipped lines that were refused during the other load.
	RefusedEarlier uint64
	// Unlisted counts the refused lines that Job.Refused was not called for, because the response was lost and the cluster stores
	// only the last refusals.
	Unlisted uint64

	Source string // the source's name, or empty if no position is stored
	Cursor string // the last decided line's cursor, if Job.From is set
	Index  uint64 // a read with this min_index reflects the lines
}

// DiffersError reports that the input differs from the one previously loaded under the same source name. Set
// Job.Again to load it anyway.
type DiffersError struct {
	Stored api.Source
	Lines  uint64 // the input's line count, if it is shorter than the source
}

func (e *DiffersError) Error() string {
	s := e.Stored
	how := fmt.Sprintf("its first %d records are not the same", s.Lines)
	if e.Lines < s.Lines {
		how = fmt.Sprintf("it has only %d", e.Lines)
	}
	return fmt.Sprintf("this input begins like an earlier one, from which %d records were loaded into %q by %s, but %s",
		s.Lines, s.Collection, s.At.UTC().Format(time.RFC3339), how)
}

// MovedError reports that another client has deleted the source's position, or moved it to a point from which
// this load cannot continue.
type MovedError struct {
	Stored api.Source
	Lines  uint64 // where this load was
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("another client has changed source %q of collection %q: it is at line %d, and this load was at line %d",
		e.Stored.Name, e.Stored.Collection, e.Stored.Lines, e.Lines)
}

// Run sends lines and returns once the cluster has applied or refused all of them. If the iterator yields an
// error, Run sends the preceding lines and returns that error. It returns a *DiffersError or a *MovedError if
// the input does not match the stored position. The Result is valid even if there is an error.
func Run(ctx context.Context, c *client.Client, job Job, lines iter.Seq2[Line, error]) (Result, error) {
	job = job.withDefaults()
	in := newInput(job)
	s := newSender(c, job, in)
	var failed error
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		failed = s.run(ctx)
		close(in.abandoned)
		if failed != nil && job.Interrupt != nil {
			job.Interrupt()
		}
	}()
	unread := in.fill(lines)
	<-stopped
	if differs, ok := failed.(*DiffersError); ok && differs.Lines < differs.Stored.Lines && unread != nil { //nolint:errorlint // the sender does not wrap it
		failed = nil // the input is short because of its error
	}
	return s.result, cmp.Or(failed, unread)
}
