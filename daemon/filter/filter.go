// Package filter says which items of a collection a feed or a search is about, by their attributes.
//
// Callers: query, and httpd, which parses filters.
package filter

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
)

// MaxConditions bounds a Filter.
const MaxConditions = 16

// Filter selects the items that satisfy all its conditions. An empty Filter selects all.
type Filter []Condition

// Condition holds for an item if its attribute, or an element of it, has one of the values or is in one of the ranges; with
// Not, if that is not so.
type Condition struct {
	Attribute string   `json:"Attribute"`
	Not       bool     `json:"Not"`
	Values    []string `json:"Values"`
	Ranges    []Range  `json:"Ranges"`
}

// Range has both its bounds; an empty bound is none. Numbers are compared with numbers, and strings by their bytes.
type Range struct {
	From string `json:"From"`
	To   string `json:"To"`
}

// Error reports what is wrong with the text of a filter, and where.
type Error struct {
	Position int // in bytes, from 0
	Detail   string
}

func (e *Error) Error() string { return fmt.Sprintf("at position %d: %s", e.Position, e.Detail) }

// Problem implements api.ClientError.
func (e *Error) Problem() *api.Problem { return api.BadField("filter", "%v", e) }

// Parse reads a filter like
//
//	genre:Drama|Comedy,rating:7..,-distributor:"Paramount, Inc."
//
// Conditions are separated by commas and alternatives by |; .. makes a range and - negates. A text that contains one of these
// or a colon is in quotes, with \ before a quote or a \. Errors: *Error.
func Parse(s string) (f Filter, err error) {
	if s == "" {
		return nil, nil
	}
	p := parser{s: s}
	for {
		start := p.at
		c, err := p.condition()
		if err != nil {
			return nil, err
		}
		if f = append(f, c); len(f) > MaxConditions {
			return nil, &Error{start, fmt.Sprintf("more than %d conditions", MaxConditions)}
		}
		if p.at == len(s) {
			return f, nil
		}
		p.at++ // a comma: nothing else ends a condition
	}
}

type parser struct {
	s  string
	at int
}

func (p *parser) condition() (c Condition, err error) {
	if strings.HasPrefix(p.s[p.at:], "-") {
		c.Not = true
		p.at++
	}
	start := p.at
	if c.Attribute, _, err = p.text(":,|"); err != nil {
		return c, err
	}
	if c.Attribute == "" {
		return c, &Error{start, "an attribute is missing"}
	}
	if n := len(Key(c.Attribute)); n > entity.MaxIDBytes {
		return c, &Error{start, fmt.Sprintf("an attribute of %d bytes, limit %d", n, entity.MaxIDBytes)}
	}
	if p.at == len(p.s) || p.s[p.at] != ':' {
		return c, &Error{p.at, fmt.Sprintf("expected a colon and a value after %q", c.Attribute)}
	}
	for p.at < len(p.s) && p.s[p.at] != ',' {
		p.at++
		start := p.at
		value, quoted, err := p.text(",|")
		if err != nil {
			return c, err
		}
		from, to, isRange := strings.Cut(value, "..")
		switch {
		case value == "" && !quoted:
			return c, &Error{start, fmt.Sprintf("a value of %q is missing", c.Attribute)}
		case isRange && !quoted && from == "" && to == "":
			return c, &Error{start, "a range without bounds"}
		case isRange && !quoted:
			c.Ranges = append(c.Ranges, Range{from, to})
		case len(value) > entity.MaxValueBytes:
			return c, &Error{start, fmt.Sprintf("a value of %d bytes, limit %d", len(value), entity.MaxValueBytes)}
		default:
			c.Values = append(c.Values, value)
		}
	}
	return c, nil
}

// text reads a text up to one of the characters in end, or a quoted one.
func (p *parser) text(end string) (text string, quoted bool, err error) {
	if !strings.HasPrefix(p.s[p.at:], `"`) {
		n := strings.IndexAny(p.s[p.at:], end)
		if n < 0 {
			n = len(p.s) - p.at
		}
		text = p.s[p.at : p.at+n]
		p.at += n
		return text, false, nil
	}
	start := p.at
	var b strings.Builder
	for p.at++; p.at < len(p.s) && p.s[p.at] != '"'; p.at++ {
		if p.s[p.at] == '\\' && p.at+1 < len(p.s) {
			p.at++
		}
		b.WriteByte(p.s[p.at])
	}
	if p.at == len(p.s) {
		return "", true, &Error{start, "a quote that does not end"}
	}
	if p.at++; p.at < len(p.s) && !strings.ContainsRune(end, rune(p.s[p.at])) {
		return "", true, &Error{p.at, "text after a quote"}
	}
	return b.String(), true, nil
}

// Key returns the name of an attribute or a value as it is in the canonical form of JSON, without quotes.
func Key(s string) []byte {
	quoted := entity.AppendString(nil, s)
	return quoted[1 : len(quoted)-1]
}

// Ranged reports whether f has a range. Ranges are not in the index, so they are checked item by item.
func (f Filter) Ranged() bool {
	for _, c := range f {
		if len(c.Ranges) > 0 {
			return true
		}
	}
	return false
}

// Unindexed returns the conditions that must be checked item by item: those with a range, and all while the index is behind. Otherwise an
// item that has just changed would be found by its former attributes.
func (f Filter) Unindexed(x entity.Index) (left Filter) {
	for _, c := range f {
		if len(c.Ranges) > 0 || x.Unindexed() > 0 {
			left = append(left, c)
		}
	}
	return left
}

// Keeps reports whether an item with these attributes satisfies all conditions.
func (f Filter) Keeps(attrs []byte) bool {
	return !slices.ContainsFunc(f, func(c Condition) bool { return c.holds(attrs) == c.Not })
}

// holds reports whether the attribute has one of the values, or is in one of the ranges.
func (c Condition) holds(attrs []byte) bool {
	value, ok := entity.AttributeOf(attrs, entity.AppendString(nil, c.Attribute))
	if !ok {
		return false
	}
	for v := range entity.Elements(value) {
		s, isText, ok := entity.Value(v)
		if !ok {
			continue
		}
		for _, want := range c.Values {
			if slices.ContainsFunc(Forms(want), func(f []byte) bool { return bytes.Equal(f, s) }) {
				return true
			}
		}
		for _, r := range c.Ranges {
			if r.has(s, isText) {
				return true
			}
		}
	}
	return false
}

// Forms returns the forms in which the index may have a value of a filter: as a text and, if it is a number, as that.
func Forms(s string) [][]byte {
	all := [][]byte{Key(s)}
	if strings.Trim(s, "0123456789+-.eE") == "" {
		if number := entity.AppendNumber(nil, []byte(s)); string(number) != s {
			all = append(all, number)
		}
	}
	return all
}

func (r Range) has(s []byte, isText bool) bool {
	if isText {
		text := entity.Unescaped(s)
		return (r.From == "" || text >= r.From) && (r.To == "" || text <= r.To)
	}
	v, err := strconv.ParseFloat(string(s), 64)
	if err != nil {
		return false // a boolean
	}
	from, fromErr := strconv.ParseFloat(r.From, 64)
	to, toErr := strconv.ParseFloat(r.To, 64)
	return (r.From == "" || fromErr == nil && v >= from) && (r.To == "" || toErr == nil && v <= to)
}
