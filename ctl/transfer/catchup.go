package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
)

// These sources of a collection are notes that tell an import whether it can rely on the positions of earlier imports.
const (
	// fillingSource has a filling, as JSON.
	fillingSource = "filling"
	// unknownSource has the time, in RFC 3339, up to which the collection may have events without the positions of their imports.
	unknownSource = "import-unknown-until"
	// formerNameSource has the name with which the lines of imports were digested, if the collection has had another one.
	formerNameSource = "import-collection"
)

// ConflictPositions is the code of a ConflictError for an import that cannot tell which of its events a collection has.
const ConflictPositions = "positions_unknown"

// withoutFacts is the warning of a transfer that cannot carry facts.
const withoutFacts = "one side runs version 0.3.0 or earlier, or has its upgrade on hold, so idempotency keys, import positions " +
	"and user deletions are not carried over; to catch up, send only the missing events, with new keys, because a key " +
	"that the target has seen within a day is skipped"

// filling is the progress of the last copy or import of an export into a collection.
type filling struct {
	Input string `json:"input"`
	Whole bool   `json:"whole"` // all rows and facts have arrived
}

func (c *Cluster) note(collection, source string) load.Job {
	return load.Job{Collection: collection, Source: source, Patience: c.Patience}
}

func (c *Cluster) filling(ctx context.Context, collection string) (f filling, err error) {
	text, err := load.Note(ctx, c.Client, c.note(collection, fillingSource))
	_ = json.Unmarshal([]byte(text), &f) // Without a note, no input has filled the collection.
	return f, err
}

func (c *Cluster) setFilling(ctx context.Context, collection string, f filling) error {
	text, _ := json.Marshal(f) // A string and a bool cannot fail.
	return load.SetNote(ctx, c.Client, c.note(collection, fillingSource), string(text))
}

// markUnknown records that a collection has received the signals up to a time without their facts, unless it has no signals.
func (c *Cluster) markUnknown(ctx context.Context, collection string, until time.Time) error {
	settings, err := c.settings(ctx, collection)
	if err != nil || settings == nil || !settings.InUse {
		return err
	}
	text := until.Add(time.Second).UTC().Format(time.RFC3339)
	return load.UpdateNote(ctx, c.Client, c.note(collection, unknownSource), func(stored string) string { return max(stored, text) })
}

// FormerName returns the name that imports have used for a collection before it was restored under another one, or an empty string.
// Errors: those of package client.
func (c *Cluster) FormerName(ctx context.Context, collection string) (string, error) {
	return load.Note(ctx, c.Client, c.note(collection, formerNameSource))
}

// CheckSettled returns a *ConflictError while the positions of imports in a collection may disagree with its signals, because a transfer
// has brought only some of them. Other errors: those of package client.
func (c *Cluster) CheckSettled(ctx context.Context, collection string) error {
	unsettled := func(transfer string) error {
		return &ConflictError{ConflictPositions, fmt.Sprintf("%s into %q is running or was interrupted, so it is unknown which events the collection has; "+
			"let it finish or rerun its command; if that fails, delete the collection and load it again", transfer, collection)}
	}

	mark, err := load.Note(ctx, c.Client, c.note(collection, claimSource))
	if err != nil {
		return err
	}
	if parseClaim(mark).unfinished() {
		return unsettled("a restore")
	}

	f, err := c.filling(ctx, collection)
	if err != nil || f.Input == "" {
		return err
	}
	if !f.Whole {
		return unsettled("a copy or the import of an export")
	}

	// The position of a source precedes its lines in their log entry, and a copy can stop between them.
	mark, err = load.Note(ctx, c.Client, c.note(cursorCollection, f.Input))
	at, notOfCopy := parseCursor(mark)
	if notOfCopy != nil || position.Passed(at.log, indexOf(at.log)) {
		return err
	}

	stop, err := load.Note(ctx, c.Client, c.stopNote(f.Input))
	if err != nil || stop == mark {
		return err
	}
	return unsettled("a copy")
}

// stopNote is the note beside the cursor of an input with the cursor at which it has last stopped between two writes of the source.
// The suffix makes it bookkeeping, and no idNote is as short.
func (c *Cluster) stopNote(input string) load.Job { return c.note(cursorCollection, input+"-0") }

// recordStop lets imports into the target continue after a conflict that repeating the copy cannot resolve. The lines before the
// conflict are decided, and it is at the beginning of a write, so the positions of imports agree with the signals.
func (a *applier) recordStop(ctx context.Context) error {
	mark, err := load.Note(ctx, a.target.Client, a.target.note(cursorCollection, a.in.name))
	at, notOfCopy := parseCursor(mark)
	if err != nil || notOfCopy != nil || at.stage != stageLog {
		return err
	}

	if err := a.markWhole(ctx); err != nil {
		return err
	}
	return load.SetNote(ctx, a.target.Client, a.target.stopNote(a.in.name), mark)
}

// CheckKnown returns a *ConflictError if a collection may have the events of a file without a position of it. oldest is the time of
// the file's first event, or zero if it has no times. Other errors: those of package client.
func (c *Cluster) CheckKnown(ctx context.Context, collection string, oldest time.Time) error {
	text, err := load.Note(ctx, c.Client, c.note(collection, unknownSource))
	until, noNote := time.Parse(time.RFC3339, text)
	if noNote != nil || oldest.After(until) {
		return err
	}
	return &ConflictError{ConflictPositions, fmt.Sprintf("%q was restored or copied without its import positions, and may contain the events in this "+
		"file up to %s; import only later rows, or pass --source with a new name if the collection has none of these events", collection, text)}
}

// FilledAfter reports whether a restore, a copy or the import of an export has filled a collection after the log entry with this
// index. Errors: those of package client.
func (c *Cluster) FilledAfter(ctx context.Context, collection string, index uint64) (bool, error) {
	for _, name := range []string{claimSource, fillingSource} {
		note, err := c.storedSource(ctx, collection, name)
		if err != nil || note.Index > index {
			return err == nil, err
		}
	}
	return false, nil
}

// storedSource returns a source, which has no lines if the cluster is of a release without sources.
func (c *Cluster) storedSource(ctx context.Context, collection, name string) (s api.Source, err error) {
	err = c.retry(ctx, func() error {
		s, err = c.Client.StoredSource(ctx, collection, name)
		return err
	})
	if client.HasCode(err, api.CodeNoRoute) {
		return api.Source{}, nil
	}
	return s, err
}

// settings returns the present settings of a collection, or nil if it does not exist.
func (c *Cluster) settings(ctx context.Context, name string) (settings *api.CollectionAnswer, err error) {
	err = c.retry(ctx, func() error {
		settings, err = readSettings(ctx, c.Client, name)
		return err
	})
	return settings, err
}

func readSettings(ctx context.Context, c *client.Client, name string) (*api.CollectionAnswer, error) {
	settings, _, err := c.CurrentCollection(ctx, name)
	if client.IsNotFound(err) || client.HasCode(err, api.CodeUnknownCollection) {
		return nil, nil
	}
	return &settings, err
}

// guard returns a *ConflictError before lines of an import that the target has imported too, because they cannot be skipped one by
// one. That includes those in the snapshot of a merge: the target keeps its totals of the items that were new to the source.
func (a *applier) guard(ctx context.Context, l *Line) error {
	if l.position == nil {
		return nil
	}

	// Lines that are still on their way leave the target behind, unless they delete the source.
	id := [2]string{l.Collection, l.position.Name}
	if l.position.Lines == 0 {
		a.forgotten[id] = true
	}
	if l.position.From == nil || a.forgotten[id] {
		return nil
	}

	return a.target.retry(ctx, func() error {
		stored, err := a.target.Client.StoredSource(ctx, l.Collection, l.position.Name)
		if err != nil || stored.Lines <= *l.position.From {
			return err
		}
		merge := "pass --again --merge"
		if a.in.deletes != nil {
			merge = "export the source again while no import is running there, and import that file with --merge"
		}
		return &ConflictError{ConflictPositions, fmt.Sprintf("the same events were imported into %q on both sides, as the source %q, "+
			"so they would count twice; to start over, delete all copied collections in the target and rerun the command, "+
			"or %s, which replaces the totals in the target", l.Collection, l.position.Name, merge)}
	})
}
