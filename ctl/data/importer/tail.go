package importer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Tail describes the end of a signals file. A source's digest covers only the rows that were sent, so a
// corrected last row would look like a newly appended one. To tell them apart, the import also stores how
// many rows were rejected after the last event.
type Tail struct {
	// Events counts the rows that were sent. Refused counts the rejected or skipped rows after the last of
	// them.
	Events, Refused uint64
}

// tailJob identifies the note that stores a source's Tail. Like the line encoding, its name must not change.
func tailJob(collection, source string) load.Job {
	sum := sha256.Sum256([]byte(source))
	return load.Job{Collection: collection, Source: fmt.Sprintf("import-end-%x", sum[:16])}
}

// Lines is like f.Lines, but also updates t as rows are read.
func (t *Tail) Lines(f *File, types Types, refuse func(Refusal) error) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		for l, err := range f.lines(types, refuse, func() { t.Refused++ }) {
			if err == nil {
				*t = Tail{Events: t.Events + 1}
			}
			if !yield(l, err) {
				return
			}
		}
	}
}

// Store saves t alongside source.
func (t Tail) Store(ctx context.Context, c *client.Client, collection, source string) error {
	text := ""
	if t.Refused > 0 {
		text = fmt.Sprintf("%d %d", t.Events, t.Refused)
	}
	return load.SetNote(ctx, c, tailJob(collection, source), text)
}

// StoredTail returns the tail of the file that last advanced s. It is zero unless that file ended with
// rejected rows.
func StoredTail(ctx context.Context, c *client.Client, s api.Source) (t Tail, err error) {
	text, err := load.Note(ctx, c, tailJob(s.Collection, s.Name))
	if _, unread := fmt.Sscan(text, &t.Events, &t.Refused); unread != nil || t.Events != s.Lines {
		return Tail{}, err
	}
	return t, err
}

// Corrected returns the line number in f at which a valid event has replaced one of t's trailing rejected
// rows, or 0 if there is none.
func (t Tail) Corrected(f *File, types Types) (line uint64, _ error) {
	var events, refused uint64
	for l, err := range f.lines(types, func(Refusal) error { return nil }, func() { refused++ }) {
		events++
		switch {
		case err != nil:
			return 0, err
		case events <= t.Events:
			refused = 0
		case refused < t.Refused:
			return l.Number, nil
		default:
			return 0, nil
		}
	}
	return 0, nil
}
