package entity

import (
	"slices"
	"strings"
)

const (
	// fieldSeparator separates the names in a FieldSet. It cannot occur in UTF-8.
	fieldSeparator = "\xff"
	// maxFieldSetBytes limits the size of a FieldSet, which is rewritten with every step of reindexing.
	maxFieldSetBytes = 4 << 10
)

// FieldSet is a set of searched attributes in its stored form. Like an empty list of search fields, the empty FieldSet
// stands for all attributes.
type FieldSet string

// FieldSetOf returns the attributes that fields lists.
func FieldSetOf(fields []SearchField) FieldSet {
	names := make([]string, len(fields))
	for i, field := range fields {
		names[i] = field.Name
	}
	return makeFieldSet(names)
}

// makeFieldSet returns the set of names, or the set of all attributes if they are too many.
func makeFieldSet(names []string) FieldSet {
	slices.Sort(names)
	joined := strings.Join(slices.Compact(names), fieldSeparator)
	if len(joined) > maxFieldSetBytes {
		return ""
	}
	return FieldSet(joined)
}

func (s FieldSet) names() []string { return strings.Split(string(s), fieldSeparator) }

// Union returns a set that contains the attributes of both s and other.
func (s FieldSet) Union(other FieldSet) FieldSet {
	if s == "" || other == "" {
		return ""
	}
	return makeFieldSet(append(s.names(), other.names()...))
}

// IsLimitedTo reports whether s contains only attributes for which allows returns true.
func (s FieldSet) IsLimitedTo(allows func(name string) bool) bool {
	return s != "" && !slices.ContainsFunc(s.names(), func(name string) bool { return !allows(name) })
}
