package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// maxGuessBytes limits the size of a stored guess's value, so that all guesses fit in one note.
const maxGuessBytes = 128

// Guesses holds the decisions made for a collection's files of one kind, by table.Guess.Key. A value is empty
// if earlier files disagreed, so a later file cannot inherit it.
type Guesses map[string]string

// guessesJob identifies the note that stores the guesses. Its name and keys are persisted, and must not
// change.
func guessesJob(collection string, kind Kind) load.Job {
	return load.Job{Collection: collection, Source: "import-guesses-" + string(kind)}
}

// StoredGuesses returns the guesses from earlier imports.
func StoredGuesses(ctx context.Context, c *client.Client, collection string, kind Kind) (g Guesses, _ error) {
	text, err := load.Note(ctx, c, guessesJob(collection, kind))
	_ = json.Unmarshal([]byte(text), &g) // A missing note means no guesses.
	return g, err
}

// Store saves g in collection.
func (g Guesses) Store(ctx context.Context, c *client.Client, collection string, kind Kind) error {
	text, _ := json.Marshal(g) // Strings can always be encoded.
	return load.SetNote(ctx, c, guessesJob(collection, kind), string(text))
}

// With merges a new file's guesses into a copy of g, and returns a warning for each one that contradicts g. A
// value set by a flag replaces the earlier guess silently.
func (g Guesses) With(file []table.Guess) (next Guesses, warnings []string) {
	next = Guesses{}
	maps.Copy(next, g)
	for _, guess := range file {
		key := guess.Key()
		switch earlier, known := next[key]; {
		case len(guess.Value) > maxGuessBytes:
		case guess.Flag == table.UnitGuess && !known && !next.hasRoomForUnit(guess):
			next[table.UnitsOmitted] = "true"
		case guess.Given || !known || earlier == "" && guess.Scope == "":
			next[key] = guess.Value
		case earlier == "" || earlier == guess.Value || bare(earlier) == bare(guess.Value) && guess.Flag != "decimal":
		default:
			if g[key] != "" {
				warnings = append(warnings, fmt.Sprintf("this file is read with --%s %s, but the collection's earlier files were read with --%[1]s %[3]s; pass the correct one",
					guess.Flag, words.Quote(guess.Value), words.Quote(earlier)))
			}
			if guess.Scope != "" { // The files disagree, so a later ambiguous file must not inherit either value.
				next[key] = ""
			}
		}
	}
	return next, slices.Compact(warnings)
}

// hasRoomForUnit reports whether g can record the unit of another column. A file can have any number of those, so they
// must leave half of the note to the other guesses.
func (g Guesses) hasRoomForUnit(unit table.Guess) bool {
	text, _ := json.Marshal([]any{g, unit.Key(), unit.Value}) // Strings can always be encoded.
	return len(text) <= api.MaxMarkBytes/2
}

// Guesses returns the decisions made while reading f. s must be nil unless f contains signals.
func (f *File) Guesses(s *Survey, types Types) []table.Guess {
	guesses := f.reader.Guesses()
	for i, role := range f.Kind.Roles() {
		// Always record the item and user columns, since a different choice would produce different ids.
		// Other roles can be detected by name again.
		if name, given := f.choices.Columns[role]; given && name != "" || f.has(role) && (i == 0 || role == User) {
			guesses = append(guesses, table.Guess{Flag: role.flag(), Value: f.Columns[role], Given: given})
		}
	}
	for role, spelling := range f.idSpellings {
		guesses = append(guesses, spellingGuess(role, spelling))
	}
	// A file of codes records nothing, so that a later file of names can still decide.
	if f.KeepsID || f.choices.KeepID != nil {
		guesses = append(guesses, f.keepIDGuess())
	}
	if f.choices.Unrated != nil {
		guesses = append(guesses, table.Guess{Flag: unratedKey, Value: f.unrated.list, Given: true})
	}

	switch {
	case s == nil || s.Events == s.unrated: // Rows without a rating do not establish a scale.
	case types.only != "":
		guesses = append(guesses, table.Guess{Flag: "signal", Value: types.only, Given: f.choices.Signal != ""})
	case f.has(Rating):
		// Survey has already checked both against earlier files.
		guesses = append(guesses,
			table.Guess{Flag: limitKey, Value: fmt.Sprint(types.dislikeUpTo), Given: true},
			table.Guess{Flag: scaleKey, Value: s.scale.String(), Given: true})
	}
	return guesses
}
