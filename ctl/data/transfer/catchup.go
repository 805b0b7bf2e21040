package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// These per-collection notes record whether an import can rely on the positions of earlier imports.
const (
	// fillingSource holds a JSON-encoded filling.
	fillingSource = "filling"
	// unknownSource holds the RFC 3339 timestamp up to which the collection may contain events whose import
	// positions are missing.
	unknownSource = "import-unknown-until"
	// formerNameSource holds a renamed collection's original name, which its import digests were computed
	// with.
	formerNameSource = "import-collection"
)

// ConflictPositions is the ConflictError reason for an import that cannot determine which of its events the
// collection already contains.
const ConflictPositions = "positions_unknown"

// withoutFacts is the warning for an export that has no facts.
const withoutFacts = "the export comes from version 0.3.0 or earlier, so idempotency keys, import positions " +
	"and user deletions are not carried over; to catch up, send only the missing events, with new keys, because a key " +
	"that the target has seen within a day is skipped"

// filling is the progress of the last copy or import of an export into a collection.
type filling struct {
	Input string `json:"input"`
	Whole bool   `json:"whole"` // all rows and facts have arrived
	// CursorHome is the collection that stores the input's cursor. Earlier releases omit it and use the default one.
	CursorHome string `json:"cursor_home,omitempty"`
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
	text, _ := json.Marshal(f) // Strings and a bool cannot fail.
	return load.SetNote(ctx, c.Client, c.note(collection, fillingSource), string(text))
}

// markUnknown records that collection received the signals up to until without their facts. It does nothing
// if the collection has no signals.
func (c *Cluster) markUnknown(ctx context.Context, collection string, until time.Time) error {
	settings, err := c.settings(ctx, collection)
	if err != nil || settings == nil || !settings.InUse {
		return err
	}
	text := until.Add(time.Second).UTC().Format(time.RFC3339)
	return load.UpdateNote(ctx, c.Client, c.note(collection, unknownSource), func(stored string) string { return max(stored, text) })
}

// FormerName returns the name that imports used for collection before it was restored under its current name,
// or an empty string.
func (c *Cluster) FormerName(ctx context.Context, collection string) (string, error) {
	return load.Note(ctx, c.Client, c.note(collection, formerNameSource))
}

// CheckSettled returns a *ConflictError if collection's import positions may disagree with its signals,
// because a transfer into it is incomplete.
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

	// Within a log entry, a source's position precedes its lines, and a copy can stop between the two.
	home := cmp.Or(f.CursorHome, api.DefaultCollection)
	mark, err = load.Note(ctx, c.Client, c.note(home, f.Input))
	if client.HasCode(err, api.CodeNotAllowed) {
		// The cursor is outside this API key's scope. Refusing would block its imports forever.
		return nil
	}
	at, notOfCopy := parseCursor(mark)
	if notOfCopy != nil || position.Passed(at.log, indexOf(at.log)) {
		return err
	}

	stop, err := load.Note(ctx, c.Client, c.stopNote(home, f.Input))
	if err != nil || stop == mark {
		return err
	}
	return unsettled("a copy")
}

// stopNote returns the note that records the cursor at which input last stopped on a write boundary. Its
// suffix matches the bookkeeping pattern, and is too short to collide with an idNote.
func (c *Cluster) stopNote(home, input string) load.Job { return c.note(home, input+"-0") }

// recordStop unblocks imports into the target after a conflict that rerunning the copy cannot resolve. This
// is safe because all lines before the conflict are decided and it falls on a write boundary, so the import
// positions agree with the signals.
func (a *applier) recordStop(ctx context.Context) error {
	mark, err := load.Note(ctx, a.target.Client, a.target.note(a.cursorHome, a.in.name))
	at, notOfCopy := parseCursor(mark)
	if err != nil || notOfCopy != nil || at.stage != stageLog {
		return err
	}

	if err := a.markWhole(ctx); err != nil {
		return err
	}
	return load.SetNote(ctx, a.target.Client, a.target.stopNote(a.cursorHome, a.in.name), mark)
}

// CheckKnown returns a *ConflictError if collection may contain a file's events without having its import
// position. oldest is the time of the file's first event, or zero if the file has no timestamps.
func (c *Cluster) CheckKnown(ctx context.Context, collection string, oldest time.Time) error {
	text, err := load.Note(ctx, c.Client, c.note(collection, unknownSource))
	until, noNote := time.Parse(time.RFC3339, text)
	if noNote != nil || oldest.After(until) {
		return err
	}
	return &ConflictError{ConflictPositions, fmt.Sprintf("%q was restored or copied without its import positions, and may contain the events in this "+
		"file up to %s; import only later rows, or pass --source with a new name if the collection has none of these events", collection, text)}
}

// storedSource fetches the named source.
func (c *Cluster) storedSource(ctx context.Context, collection, name string) (s api.Source, err error) {
	err = c.retry(ctx, func() error {
		s, err = c.Client.StoredSource(ctx, collection, name)
		return err
	})
	return s, err
}

// settings returns the named collection's current settings, or nil if it does not exist.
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

// guard returns a *ConflictError if l introduces imported lines that the target has also imported, because
// they cannot be deduplicated individually. This also applies during a merge's snapshot, where the target
// keeps its totals for items that were new to the source.
func (a *applier) guard(ctx context.Context, l *Line) error {
	if l.position == nil {
		return nil
	}

	// Lines in flight can only make the target's position lag, unless they delete the source.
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
