package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"encoding/json/jsontext"
)

// A notation is a program's convention for writing a value in a cell, such as ObjectId(65aa…) for an id.
// The same cell could be meant as plain text, and existing collections contain such strings. A Reader
// therefore decodes a notation only if it is listed in Options.Notations, and otherwise mentions it in a
// note.
type notation struct {
	name string
	// what and effect are message fragments that describe the cells and what --notation does to them.
	what, effect string
	// applies reports whether the notation is relevant to c, once c's type is known. If nil, it applies to
	// all columns.
	applies func(c *column) bool
	// decode replaces the value of a non-empty cell that uses the notation. text is the cell's trimmed text.
	decode func(c *cell, text []byte, opts *Options) match
}

// match describes how well a cell fits a notation.
type match int

const (
	noMatch match = iota
	// weakMatch is a cell such as '71, which is usually meant literally. It is decoded only if its column
	// also has a fullMatch.
	weakMatch
	fullMatch
	// needsZone is a timestamp with an ambiguous zone abbreviation, which requires --time-zone. The cell is
	// left unchanged.
	needsZone
)

// notations are applied in order, each to the previous one's result.
var notations = []notation{
	{
		name: "spreadsheet", what: "an apostrophe or a formula as a text marker", effect: "removes that mark",
		decode: decodeSpreadsheetText,
	},
	{
		name: "mongodb", what: "MongoDB Extended JSON", effect: "reads the plain value",
		decode: decodeMongoDB,
	},
	{
		name: "null", what: "a placeholder for a missing value", effect: "reads an empty cell",
		applies: (*column).keepsPlaceholders, decode: decodeNull,
	},
	{
		name: "times", what: "an abbreviated time zone or a PostgreSQL DateStyle", effect: "reads the time",
		applies: func(c *column) bool { return !c.isChosenText() }, decode: decodeTime,
	},
	{
		name: "json", what: "a JSON object", effect: "stores the object, for filters on its members and for near",
		applies: func(c *column) bool { return !c.chosen && (c.Type == Text || c.Type == Any || c.Type == Empty) }, decode: decodeJSON,
	},
	{
		name: "arrays", what: "brackets that are kept as text", effect: "reads the elements",
		applies: func(c *column) bool { return c.Type == List }, decode: decodeArray,
	},
}

// Notations returns the valid values for Options.Notations.
func Notations() (names []string) {
	for _, n := range notations {
		names = append(names, n.name)
	}
	return names
}

func (n *notation) appliesTo(c *column) bool {
	return c.Type != Skip && (n.applies == nil || n.applies(c))
}

// advice suggests the flags that would decode text.
func (n *notation) advice(text []byte, m match) string {
	advice := "--notation " + n.name + " " + n.effect
	if m == needsZone {
		advice += ", if --time-zone specifies which zone is meant, such as " + zonesOf(text)
	}
	return advice
}

func (c *column) isChosenText() bool { return c.Type == Text && c.chosen }

// keepsPlaceholders reports whether c stores placeholders such as NULL as strings.
func (c *column) keepsPlaceholders() bool {
	mayHaveWords := !c.seen.areTimes() && !c.holdsCodes
	return c.Type == Any || c.Type == Text && (c.chosen || c.kept || mayHaveWords)
}

// sighting records how one column uses one notation in the look-ahead.
type sighting struct {
	found     bool    // The column has a fullMatch.
	undecoded example // A matching cell that the current options leave undecoded.
	match     match   // How well undecoded matches.
}

// try decodes a copy of c with notation n.
func (r *Reader) try(n *notation, c cell) (cell, match) {
	text := bytes.TrimSpace(c.text)
	if len(text) == 0 || c.isJSON() {
		return c, noMatch
	}

	r.trial = c
	m := n.decode(&r.trial, text, &r.opts)
	return r.trial, m
}

// observe decodes a look-ahead cell with the enabled notations, and adds it to its column's evidence.
func (r *Reader) observe(line int, c cell) {
	col := c.column
	for i := range notations {
		n := &notations[i]
		decoded, m := r.try(n, c)
		if m == noMatch || m == weakMatch {
			continue
		}

		s := col.sightings[n.name]
		s.found = s.found || m == fullMatch
		if m == fullMatch && slices.Contains(r.opts.Notations, n.name) {
			c = decoded
		} else if s.undecoded.line == 0 || m == needsZone && s.match != needsZone {
			s.undecoded, s.match = example{}, m
			s.undecoded.keep(line, bytes.TrimSpace(c.text))
		}

		if col.sightings == nil {
			col.sightings = map[string]sighting{}
		}
		col.sightings[n.name] = s
	}
	col.seen.add(line, &c, &r.opts)
}

// decode applies the enabled notations to c.
func (r *Reader) decode(c cell) cell {
	for i := range notations {
		n := &notations[i]
		if !slices.Contains(r.opts.Notations, n.name) || !n.appliesTo(c.column) {
			continue
		}

		decoded, m := r.try(n, c)
		if m == fullMatch || m == weakMatch && c.column.sightings[n.name].found {
			c = decoded
		}
	}
	return c
}

// explain returns the error message for a cell, suggesting a flag if a notation is the cause.
func (r *Reader) explain(c cell, err error) string {
	for i := range notations {
		n := &notations[i]
		if _, m := r.try(n, c); (m == fullMatch || m == needsZone) && n.appliesTo(c.column) {
			return fmt.Sprintf("column %q: %s has %s, and %s", c.column.Name, excerpt(c.text), n.what, n.advice(c.text, m))
		}
	}
	return c.column.explain(c.text, err)
}

// maxNotedColumns limits the additional columns listed in a note about a notation.
const maxNotedColumns = 5

// notationNotes returns a note for each notation that was detected but left undecoded.
func (r *Reader) notationNotes() (notes []string) {
	for i := range notations {
		n := &notations[i]
		var first sighting
		var names []string
		for _, c := range r.columns {
			s := c.sightings[n.name]
			if s.undecoded.line == 0 || !n.appliesTo(c) {
				continue
			}
			if names == nil {
				first = s
			}
			names = append(names, fmt.Sprintf("%q", c.Name))
		}
		if names == nil {
			continue
		}

		notes = append(notes, fmt.Sprintf("Column %s has cells such as %s, with %s; %s%s.",
			names[0], first.undecoded, n.what, n.advice([]byte(first.undecoded.text), first.match), alsoIn(names[1:])))
	}
	return notes
}

func alsoIn(columns []string) string {
	switch {
	case len(columns) == 0:
		return ""
	case len(columns) > maxNotedColumns:
		return fmt.Sprintf(", also in %s and %d more", strings.Join(columns[:maxNotedColumns], ", "), len(columns)-maxNotedColumns)
	}
	return ", also in " + strings.Join(columns, ", ")
}

// setText replaces c's text, keeping c.json in sync if it is set.
func (c *cell) setText(text []byte) {
	c.text = text
	if c.json != nil {
		c.json, _ = jsontext.AppendQuote(nil, text) // The text is valid UTF-8, like the cell.
	}
}

// setJSON sets c to valid, which must be a JSON value other than a string.
func (c *cell) setJSON(valid []byte) {
	c.text, c.json = valid, valid
	c.typed = true // Store the value as JSON instead of quoting it.

	if string(valid) == "null" {
		c.text, c.json = nil, nil
	}
}
