package table

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"encoding/json/jsontext"
)

// A derived column takes its cells from other columns. It is created when Reader.Find or an option refers to
// it.
//
//   - A path such as properties.product_id or items.0.sku selects a value inside another column's JSON.
//   - With Options.Each, a path such as items.*.sku repeats the row for each array element.
//   - A list such as user_id,visitor_id selects the first of these columns or paths that has a value.

// each is the path wildcard that matches every array element.
const each = ".*"

// Repeats reports whether the column name contains an array wildcard.
func Repeats(name string) bool { return strings.Contains(name, each) || strings.Contains(name, "[]") }

// findDerived adds a derived column for name. It returns nil if reading has started, or if any part of name
// is missing from the look-ahead.
func (r *Reader) findDerived(name string) *column {
	if r.started {
		return nil
	}
	c := r.pathColumn(name)
	if c == nil {
		c = r.fallbackColumn(name, func(string) *column { return nil })
	}
	if c != nil {
		r.addDerived(c)
	}
	return c
}

func (r *Reader) addDerived(c *column) {
	r.columns, r.derived = append(r.columns, c), append(r.derived, c)
	r.settle()
}

// dotted converts bracket notation to dots, so that items[0] becomes items.0.
func dotted(name string) string {
	return strings.NewReplacer("[]", each, "[", ".", "]", "").Replace(name)
}

// HasPath reports whether any look-ahead row has a value at the path name. Call it before the first Next.
func (r *Reader) HasPath(name string) bool { return r.pathColumn(name) != nil }

// pathColumn returns a column for the path name, or nil if no look-ahead row has a value there.
func (r *Reader) pathColumn(name string) *column {
	path := dotted(name)
	for i := range path {
		if path[i] != '.' {
			continue
		}
		within := r.findNamed(path[:i])
		if within == nil {
			continue
		}
		c := &column{Column: Column{Name: name, Type: Any}, within: within, path: path[i:]}
		if r.sampleDerived(c); c.seen.values+c.seen.placeholders > 0 {
			return c
		}
	}
	return nil
}

// fallbackColumn returns a column for a comma-separated list of columns and paths, or nil if name is not a
// valid list. It calls absent to resolve entries that are missing from the look-ahead.
func (r *Reader) fallbackColumn(name string, absent func(part string) *column) *column {
	if !strings.Contains(name, ",") {
		return nil
	}

	c := &column{Column: Column{Name: name, Type: Any}}
	for part := range strings.SplitSeq(name, ",") {
		part = strings.TrimSpace(part)
		source := r.findNamed(part)
		if source == nil {
			source = r.pathColumn(part)
		}
		if source == nil {
			source = absent(part)
		}
		if source == nil {
			return nil
		}
		c.sources = append(c.sources, source)
	}
	r.sampleDerived(c)
	return c
}

// Sources returns the names of the file columns that the named column reads from. For a fallback list, the
// result starts with the list's own name.
func (r *Reader) Sources(name string) (names []string) {
	c := r.findNamed(name)
	for _, source := range append([]*column{c}, c.sources...) {
		names = append(names, cmp.Or(source.within, source).Name)
	}
	return names
}

// sampleDerived collects type evidence for the derived column c from the look-ahead.
func (r *Reader) sampleDerived(c *column) {
	ahead := r.source.lookAhead()
	for range lookAheadRows {
		rec, err := ahead.next()
		if _, refused := errors.AsType[*RowError](err); err != nil && !refused {
			break
		}
		if derived, ok, _ := r.cellOf(c, rec.cells, 0); ok {
			r.observe(rec.line, derived)
		}
	}
}

// cellOf extracts c's cell from a row's cells. For a wildcard path, element selects the array element, and
// more reports whether another follows.
func (r *Reader) cellOf(c *column, cells []cell, element int) (_ cell, ok, more bool) {
	for _, source := range c.sources {
		found, ok, further := r.cellOf(source, cells, element)
		more = more || further
		source.occurs = source.occurs || ok
		if ok && !IsMissing(bytes.TrimSpace(found.text)) {
			found.column = c
			return found, true, more
		}
	}

	i := slices.IndexFunc(cells, func(other cell) bool { return other.column == cmp.Or(c.within, c) })
	if i < 0 {
		return cell{}, false, more
	}
	if c.within == nil {
		return cells[i], true, false
	}

	path := c.path
	if array, rest, repeats := strings.Cut(path, each); repeats && r.opts.Each {
		path = fmt.Sprint(array, ".", element, rest)
		more = r.valueAt(cells[i].text, fmt.Sprint(array, ".", element+1)[1:]) != nil
	}
	v := r.valueAt(cells[i].text, path[1:])
	if v == nil && cells[i].unwrapped { // A path such as _id.$oid must keep working after unwrapping.
		v = cells[i].json
		path = wrapperPath.ReplaceAllString(path, "")
		if path != "" {
			v = r.valueAt(v, path[1:])
		}
	}
	nested := cell{column: c, text: v, json: v}
	if len(v) > 0 && v[0] == '"' {
		nested.text, _ = jsontext.AppendUnquote(nil, v) // The decoder has validated the string.
	}
	return nested, len(v) > 0 && v[0] != 'n', more
}

// valueAt returns the value at path in the JSON object or array text, or nil. Member names may contain dots.
func (r *Reader) valueAt(text []byte, path string) []byte {
	r.nestedInput = *bytes.NewBuffer(text)
	d := &r.nested
	d.Reset(&r.nestedInput)
	open, err := d.ReadToken()
	kind := open.Kind()
	for i := 0; err == nil && (kind == '{' || kind == '['); i++ {
		name := strconv.Itoa(i)
		if kind == '{' {
			token, err := d.ReadToken()
			if err != nil || token.Kind() != '"' {
				return nil
			}
			name = token.String()
		}
		v, err := d.ReadValue()
		if err != nil {
			return nil
		}
		end := int(d.InputOffset())
		if rest, ok := strings.CutPrefix(path, name); ok && rest == "" {
			return text[end-len(v) : end : end]
		} else if ok && rest[0] == '.' && (v.Kind() == '{' || v.Kind() == '[') {
			return r.valueAt(text[end-len(v):end], rest[1:])
		}
	}
	return nil
}

// Paths returns the paths of the first row's nested values, for use in messages. Call it before the first
// Next.
func (r *Reader) Paths() (paths []string) {
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(v)) {
				walk(path+"."+name, v[name])
			}
		case []any:
			if len(v) > 0 && r.opts.Each {
				walk(path+each, v[0])
			} else if len(v) > 0 {
				walk(path+".0", v[0])
			}
		default:
			paths = append(paths, path)
		}
	}
	first := r.Peek()
	for _, c := range r.columns {
		var v any
		if text := first[c.Name]; text != "" && (text[0] == '{' || text[0] == '[') && json.Unmarshal([]byte(text), &v) == nil {
			walk(c.Name, v)
		}
	}
	return paths
}
