package record

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// item reads an item whose text has size bytes. If it is nested, the field attrs contains its attributes, and only the text of
// that field counts. Otherwise every field other than id and collection is an attribute.
func (d *Decoder) item(fields []field, size int, nested bool) error {
	return d.agedItem(fields, size, nested, 0)
}

// agedItem is like item, and sets command.Item.Created.
func (d *Decoder) agedItem(fields []field, size int, nested bool, created int64) (err error) {
	item := command.Item{Collection: d.Collection, Created: created}
	attrs := fields[:0]
	var object jsontext.Value
	for _, f := range fields {
		switch {
		case f.name == "id":
			item.ID, err = d.id(f)
		case f.name == "collection":
			item.Collection, err = d.collection(f)
		case !nested:
			attrs = append(attrs, f)
		case f.name == "attrs":
			object = f.value
		default:
			err = api.BadField(d.named(f.name), "with nested attributes an item has no such field; put it into attrs")
		}
		if err != nil {
			return err
		}
	}
	if nested {
		size = len(object)
	}
	if size > api.MaxItemBytes {
		p := api.NewProblem(api.CodeTooLarge, fmt.Sprintf("an item of %d bytes, limit %d", size, api.MaxItemBytes))
		p.Field = d.named("")
		return p.Exceeds(float64(size), api.MaxItemBytes, "bytes")
	}
	if item.ID == "" {
		return d.missing("id")
	}
	if object != nil && object.Kind() != 'n' {
		if object.Kind() != '{' {
			return wants(d.named("attrs"), "an object", object)
		}
		d.inner.reset(object)
		d.nested, err = d.inner.fields(d.nested[:0])
		if err != nil {
			return err
		}
		attrs = d.nested
	}
	if err := d.canonical(attrs); err != nil {
		return err
	}
	item.Attrs = d.attrs
	d.Out.Item(item)
	return nil
}

// namesChecked skips the duplicate name check for values that have already passed it. The check needs a map
// of every object's keys, which dominates the memory used for an item with a large map.
var namesChecked = jsontext.AllowDuplicateNames(true)

// canonical writes fields to d.attrs as one object in the form in which attributes are stored: see
// package entity.
func (d *Decoder) canonical(fields []field) error {
	slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	d.attrs = append(d.attrs[:0], '{')
	for i, f := range fields {
		ordered, err := d.checkValue(f)
		if err != nil {
			return err
		}
		if i > 0 {
			d.attrs = append(d.attrs, ',')
		}
		d.attrs = append(entity.AppendString(d.attrs, f.name), ':')

		// Ordering allocates about thirty times the size of a large map. Stored items are in order, and so is what many encoders write.
		d.attrs, err = jsontext.AppendFormat(d.attrs, f.value, jsontext.ReorderRawObjects(!ordered), namesChecked)
		if err != nil {
			return err
		}
	}
	d.attrs = append(d.attrs, '}')
	return nil
}

// checkValue refuses valid JSON that many programs cannot read: numbers beyond 64-bit floats, and deep nesting. ordered is true only if
// the names of all its objects are certainly in the order in which they are stored.
func (d *Decoder) checkValue(f field) (ordered bool, err error) {
	if k := f.value.Kind(); k != '{' && k != '[' && k != '0' {
		return true, nil
	}

	ordered = true
	var last [api.MaxJSONDepth][]byte // the previous name of each open object, by depth
	in := &d.inner
	in.reset(f.value, namesChecked)
	for {
		depth := in.json.StackDepth()
		kind, tokens := in.json.StackIndex(depth)
		atName := kind == '{' && tokens%2 == 0 && in.json.PeekKind() == '"'
		if ordered && atName {
			quoted, err := in.value()
			if err != nil {
				return false, err
			}
			name := quoted[1 : len(quoted)-1]
			ordered = isPlain(name) && (tokens == 0 || bytes.Compare(last[depth], name) < 0)
			last[depth] = name
			continue
		}

		t, err := in.json.ReadToken()
		if err != nil {
			return ordered, nil // its end: the text was read before
		}
		if t.Kind() == '0' {
			if _, err := strconv.ParseFloat(t.String(), 64); err != nil {
				return false, api.BadField(d.named(f.name), "number %s is out of range", api.Shortened(t.String()))
			}
		}
		if in.json.StackDepth() >= api.MaxJSONDepth { // the item itself is one level
			return false, api.BadField(d.named(f.name), "is nested deeper than %d", api.MaxJSONDepth)
		}
	}
}

// isPlain reports whether a name is ASCII without escapes. Names are ordered by UTF-16, which for these is the order of their bytes.
func isPlain(name []byte) bool {
	return !slices.ContainsFunc(name, func(c byte) bool { return c == '\\' || c >= utf8.RuneSelf })
}
