package table

import (
	"slices"
	"strings"
)

// A JSON row contains only the fields it needs, and BigQuery omits null fields. The look-ahead, or even the
// whole file, may therefore lack a field that the user named. Whether that was a typo is known only at the
// end of the file.

// Expect is like Find, for a user-supplied name. In a JSON file, it also accepts a column or path that does
// not appear in the look-ahead.
func (r *Reader) Expect(name string) (string, bool) {
	c := r.find(name)
	if c == nil && r.delimiter == 0 && !r.started {
		c = r.expected(name)
	}
	if c == nil {
		return "", false
	}
	return c.Name, true
}

// expected adds a column for a name that find could not resolve.
func (r *Reader) expected(name string) *column {
	var c *column
	if strings.Contains(name, ",") {
		c = r.fallbackColumn(name, r.absentColumn)
	} else {
		c = r.absentColumn(name)
	}

	if c != nil && !c.listed {
		r.addDerived(c)
	}
	return c
}

// absentColumn returns a column for a member or path that does not appear in the look-ahead.
func (r *Reader) absentColumn(name string) *column {
	path := dotted(name)
	member, _, isPath := strings.Cut(path, ".")
	if member == "" {
		return nil
	}

	c := r.findNamed(member)
	if c == nil {
		c = r.source.(*objects).column([]byte(member))
		c.listed = true
		r.columns = append(r.columns, c)
	}
	if isPath {
		c = &column{Column: Column{Name: name, Type: Any}, within: c, path: path[len(member):]}
	}
	r.absent = append(r.absent, c)
	return c
}

// Absent returns the names accepted by Expect that have not appeared in any row so far. The entries of a
// fallback list are reported individually.
func (r *Reader) Absent() (names []string) {
	for _, c := range r.absent {
		if !c.occurs && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	return names
}

// SawAll reports whether the look-ahead covers the whole file.
func (r *Reader) SawAll() bool { return r.sawAll }

// Late returns the JSON members that first occurred after the look-ahead and were not passed to Expect.
func (r *Reader) Late() (names []string) {
	if o, ok := r.source.(*objects); ok {
		for name, c := range o.columns {
			if !c.listed && c.occurs {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// Filled returns the number of look-ahead rows in which the named column has a value.
func (r *Reader) Filled(name string) int {
	if c := r.findNamed(name); c != nil {
		return c.seen.values + c.seen.placeholders
	}
	return 0
}
