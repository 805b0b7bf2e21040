// Package load sends lines of POST /ingest to a cluster, in their order and in bounded memory.
//
// The lines travel in parts of less than 1 MiB, each an ordinary request, so a buffering reverse proxy does no harm. After a
// failure the load continues at another endpoint. With a source, the cluster stores how many lines it has decided, and their
// digest, in the same log entry as the lines, and it applies a part only at that position. So each line is applied exactly once,
// however often a part is sent, and a later load of the same input skips what an earlier one has stored.
//
// Callers: the commands import and copy.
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

// ByContent, as Job.Source, names the source by a hash of its first line. The same rows are then the same source, whatever the
// file is called.
const ByContent = "\x00content"

// DefaultPatience is the default of Job.Patience.
const DefaultPatience = 2 * time.Minute

// Line is one line of the input. Run copies its slices.
type Line struct {
	// Text is a JSON object without line breaks. It must be the same in every run. Empty text only advances the cursor.
	Text []byte
	// Number and Raw belong to the caller, and come back in a Refusal.
	Number uint64
	Raw    []byte
	// Cursor, with Job.From, is where the input continues after this line: at most api.MaxMarkBytes. Empty: that of the line before.
	Cursor string
}

// Refusal is a line that the cluster refused. Its slices are valid during the callback.
type Refusal struct {
	Line
	Code   api.Code
	Detail string
}

// Position says how far a source is loaded.
type Position = api.SourcePosition

// Job describes a load. Its callbacks are optional. They are called one at a time, but concurrently with the iterator.
type Job struct {
	// Collection stores the position of the source, and must exist; empty: the default collection. Lines must name their own.
	Collection string
	// Source is the name under which the position is stored, or ByContent. If it is empty, no position is stored, and lines may be
	// applied twice after a failure, which suits items and embeddings.
	Source string
	// Aliases are further names under which Earlier finds the source. Each is stored as a source of its own.
	Aliases []string
	// Again deletes the stored position first, so that all lines are applied again. It has no effect with From.
	Again bool
	// From is for inputs that can seek, such as a change feed. It is the stored position of Source, and the lines are those after its
	// Mark. The cluster then stores the Cursor of the last line instead of a digest.
	From *Position

	// Feed says that the lines are those of a change feed. The cluster reads each part on its own, so the caller must leave out
	// changes that a snapshot before them already contains.
	Feed bool
	// Nested says that items have their attributes in the field attrs.
	Nested bool
	// Merge says that the lines are items whose attributes are JSON Merge Patches. It needs an empty Source.
	Merge bool

	// Rewrite returns the lines that are sent in place of those of a part, which it must not change. It needs a Source, whose digest
	// is that of the original lines. The result has as many lines, and is not longer. nil: the lines are sent as they are.
	Rewrite func(lines []byte) []byte

	// Patience is how long the load may fail without any progress. 0: DefaultPatience; negative: forever.
	Patience time.Duration

	// Progress is called after each part.
	Progress func(Result)
	// Refused is called for the refused lines in their order. An error ends the load.
	Refused func(Refusal) error
	// RefusedEarlier is like Refused, for the skipped lines that another load has had refused. The cluster stores only the last ones.
	RefusedEarlier func(Refusal) error
	// Warn is called if the cluster cannot store positions, with a sentence about the consequences.
	Warn func(string)
	// Interrupt is called when the load has failed. Run cannot return while the iterator blocks, so this should unblock it.
	Interrupt func()
}

func (job Job) withDefaults() Job {
	job.Collection = cmp.Or(job.Collection, api.DefaultCollection)
	return job
}

// Result counts the lines that are decided: Lines is Skipped + Applied + Refused. If two loads of the same input run at the same
// time and lose responses, both may count a line as applied.
type Result struct {
	Lines   uint64
	Skipped uint64 // another load has decided them
	Applied uint64
	Refused uint64

	// RefusedEarlier counts the skipped lines that the other load has seen refused.
	RefusedEarlier uint64
	// Unlisted counts the refused lines that Job.Refused was not called for, because the response was lost and the cluster stores
	// only the last refusals.
	Unlisted uint64

	Source string // the name of the source; empty: no position is stored
	Cursor string // with Job.From, that of the last decided line
	Index  uint64 // a read with this min_index reflects the lines
}

// DiffersError reports that the input is not the one that was loaded under the name of the source. Job.Again loads it nevertheless.
type DiffersError struct {
	Stored api.Source
	Lines  uint64 // of the input, if it has fewer than the source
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

// MovedError reports that another client has deleted the position of the source, or has moved it to where this load cannot follow.
type MovedError struct {
	Stored api.Source
	Lines  uint64 // where this load was
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("another client has changed source %q of collection %q: it is at line %d, and this load was at line %d",
		e.Stored.Name, e.Stored.Collection, e.Stored.Lines, e.Lines)
}

// Run sends lines, and returns when all are decided. If the iterator yields an error, Run sends the lines before it and returns that
// error. The Result is valid with every error. Other errors: *DiffersError, *MovedError, those of package client, the cause of ctx.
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
