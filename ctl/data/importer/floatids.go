package importer

import (
	"context"
	"slices"
	"strings"
)

// IDLookup reports whether a collection has the item, user or signal type that a column with this role calls id.
type IDLookup func(ctx context.Context, role Role, id string) (bool, error)

// StoredFloatIDs returns the columns whose ids, such as 12901.0, a collection has in that spelling only. Reading them as
// integers would create a second item or user for each.
func (f *File) StoredFloatIDs(ctx context.Context, has IDLookup) (columns []string, _ error) {
	for _, role := range f.Kind.Roles() {
		if !f.has(role) {
			continue
		}

		name := f.Columns[role]
		stored, err := hasOnlyFloats(ctx, has, role, f.reader.FloatIDs(name))
		if err != nil {
			return nil, err
		}
		if stored {
			columns = append(columns, name)
		}
	}
	return columns, nil
}

// hasOnlyFloats reports whether a collection has some of ids as written, and none as an integer.
func hasOnlyFloats(ctx context.Context, has IDLookup, role Role, ids []string) (found bool, _ error) {
	for _, id := range ids {
		hasInteger, err := has(ctx, role, strings.TrimSuffix(id, ".0"))
		if hasInteger || err != nil {
			return false, err
		}
		if found {
			continue
		}

		found, err = has(ctx, role, id)
		if err != nil {
			return false, err
		}
	}
	return found, nil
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

// KeepFloatIDs makes columns keep ids such as 12901.0 as written. It must be called before any rows are read.
func (f *File) KeepFloatIDs(columns []string) {
	for _, name := range columns {
		f.reader.KeepFloatIDs(name)
	}
}
