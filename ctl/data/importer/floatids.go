package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// IDLookup reports whether a collection has the item, user or signal type that a column with this role calls id.
type IDLookup func(ctx context.Context, role Role, id string) (bool, error)

// IDSpelling is how a collection spells the ids that a file writes as floats. Its values are persisted.
type IDSpelling string

const (
	asFloats   IDSpelling = "floats"   // 12901.0
	asIntegers IDSpelling = "integers" // 12901
)

// IDSpellings holds the spelling of the ids in each role. Roles without an entry are read as integers.
type IDSpellings map[Role]IDSpelling

// spellingGuess returns the Guess that records the spelling of a role's ids.
func spellingGuess(role Role, spelling IDSpelling) table.Guess {
	return table.Guess{Flag: "float-ids", Scope: string(role), Value: string(spelling), Given: true}
}

// StoredIDSpellings returns how to read ids such as 12901.0 so that no item or user gets a second id. It returns nil
// unless the collection has some ids only with the ".0".
func (f *File) StoredIDSpellings(ctx context.Context, has IDLookup) (IDSpellings, error) {
	spellings := IDSpellings{}
	for _, role := range f.Kind.Roles() {
		if earlier := f.choices.Earlier[spellingGuess(role, "").Key()]; earlier != "" {
			spellings[role] = IDSpelling(earlier)
			continue
		}
		if !f.has(role) {
			continue
		}

		ids := f.reader.FloatIDs(f.Columns[role])
		if len(ids) == 0 {
			continue
		}

		spelling, err := storedSpelling(ctx, has, role, ids)
		if err != nil {
			return nil, err
		}
		spellings[role] = spelling
	}
	if !slices.Contains(slices.Collect(maps.Values(spellings)), asFloats) {
		return nil, nil
	}

	// A column that starts with new ids follows the others, because the same program wrote all of them.
	for role, spelling := range spellings {
		spellings[role] = cmp.Or(spelling, asFloats)
	}
	return spellings, nil
}

// storedSpelling returns how a collection spells ids, or "" if it has none of them. One integer outweighs any floats.
func storedSpelling(ctx context.Context, has IDLookup, role Role, ids []string) (spelling IDSpelling, _ error) {
	for _, id := range ids {
		hasInteger, err := has(ctx, role, strings.TrimSuffix(id, ".0"))
		if hasInteger || err != nil {
			return asIntegers, err
		}
		if spelling == asFloats {
			continue
		}

		hasFloat, err := has(ctx, role, id)
		if err != nil {
			return "", err
		}
		if hasFloat {
			spelling = asFloats
		}
	}
	return spelling, nil
}

// keepDistinctIDs keeps ids as written if a file of items has rows for both 1 and 1.0, which are then two items.
func (f *File) keepDistinctIDs() {
	if f.Kind == Signals {
		return
	}

	name := f.idColumn()
	all := f.reader.Distinct(name).Values
	for _, id := range f.reader.FloatIDs(name) {
		if slices.Contains(all, strings.TrimSuffix(id, ".0")) {
			f.reader.KeepFloatIDs(name)
		}
	}
}

// KeepIDSpellings makes f read ids such as 12901.0 in these spellings, and adds them to its guesses. It must be called
// before any rows are read.
func (f *File) KeepIDSpellings(spellings IDSpellings) {
	f.idSpellings = spellings
	for role, spelling := range spellings {
		if spelling == asFloats && f.has(role) {
			f.reader.KeepFloatIDs(f.Columns[role])
		}
	}
}
