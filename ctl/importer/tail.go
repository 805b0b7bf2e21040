package importer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Tail is the end of a file of signals. The digest of a source covers only the rows that were sent, so a corrected last row would
// pass for an appended one. The cluster therefore also stores how many rows were refused after the last event.
type Tail struct {
	// Events counts the rows that were sent, and Refused the rows after the last of them.
	Events, Refused uint64
}

// tailJob names the note of a source. Like the bytes of a line, the name must not change.
func tailJob(collection, source string) load.Job {
	sum := sha256.Sum256([]byte(source))
	return load.Job{Collection: collection, Source: fmt.Sprintf("import-end-%x", sum[:16])}
}

// Lines is f.Lines, and keeps t up to date.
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

// Corrected returns the line of f that has an event in the place of a refused row of t; 0 if there is none.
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
