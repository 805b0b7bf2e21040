package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// A path such as properties.product_id or items.0.sku names a value within the JSON of another column. It becomes a column
// when Reader.Find or an option names it.

// findPath adds the column of a path if a row of the look-ahead has a value there. Otherwise it returns nil.
func (r *Reader) findPath(name string) *column {
	path := strings.NewReplacer("[", ".", "]", "").Replace(name)
	for i := range path {
		if path[i] != '.' || r.started {
			continue
		}
		within := r.findNamed(path[:i])
		if within == nil {
			continue
		}
		c := &column{Column: Column{Name: name, Type: Any}, within: within, path: path[i+1:]}
		ahead := r.source.lookAhead()
		for range lookAheadRows {
			rec, err := ahead.next()
			if _, refused := errors.AsType[*RowError](err); err != nil && !refused {
				break
			}
			if nested, ok := r.nestedCell(c, rec.cells); ok {
				c.seen.add(rec.line, &nested, &r.opts)
			}
		}
		if c.seen.values+c.seen.placeholders > 0 {
			r.columns, r.paths = append(r.columns, c), append(r.paths, c)
			r.settle()
			return c
		}
	}
	return nil
}

// nestedCell returns the cell of a path among the cells of a row.
func (r *Reader) nestedCell(c *column, cells []cell) (cell, bool) {
	i := slices.IndexFunc(cells, func(other cell) bool { return other.column == c.within })
	if i < 0 {
		return cell{}, false
	}
	v := r.valueAt(cells[i].text, c.path)
	nested := cell{column: c, text: v, json: v}
	if len(v) > 0 && v[0] == '"' {
		nested.text, _ = jsontext.AppendUnquote(nil, v) // The decoder has validated the string.
	}
	return nested, len(v) > 0 && v[0] != 'n'
}

// valueAt returns the JSON value at a path in an object or an array, or nil. The name of a member may contain dots.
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

// Paths returns the paths to the values that are nested in the first row, for messages. Call it before the first Next.
func (r *Reader) Paths() (paths []string) {
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(v)) {
				walk(path+"."+name, v[name])
			}
		case []any:
			if len(v) > 0 {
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
