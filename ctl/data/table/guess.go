package table

import (
	"cmp"
	"slices"
	"strings"
)

// Guess is a decision about how to interpret a file, which could come out differently for another file.
type Guess struct {
	Flag  string // The flag that controls the decision, without its leading hyphens.
	Scope string // The spelling that it applies to, such as a date separator, or empty for all.
	Value string // In the flag's syntax.
	Given bool   // Set explicitly rather than inferred.
}

// Key identifies the question that g answers.
func (g Guess) Key() string { return g.Flag + g.Scope }

// decimalGuess returns the Guess for a decimal mark. It is scoped to the delimiter, because a file with a
// different delimiter probably comes from a different program.
func (r *Reader) decimalGuess(mark byte) Guess {
	return Guess{"decimal", string(r.delimiter), string(mark), r.opts.Decimal != ""}
}

func (r *Reader) orderGuess(c *column) Guess {
	order := c.order
	if c.seen.separator == '.' {
		order = cmp.Or(order, "dmy")
	}
	return Guess{"date-order", string(c.seen.separator), order, r.opts.DateOrder != ""}
}

// Guesses returns the decisions that affect the values read so far.
func (r *Reader) Guesses() (guesses []Guess) {
	if r.charset.isLegacy() {
		guesses = append(guesses, Guess{"encoding", "", r.charset.name, true})
	}
	for _, c := range r.columns {
		e := &c.seen
		if c.Type == Number && e.byPoint.or(e.byComma).or(e.eitherMark).line > 0 {
			guesses = append(guesses, r.decimalGuess(cmp.Or(c.mark, '.')))
		}
		if g := r.orderGuess(c); (c.Type == Time || c.Type == Date) && e.separator != 0 && g.Value != "" {
			guesses = append(guesses, g)
		}
		if c.Type == Time && e.noOffset.line > 0 || c.hasLocalTimes() && !r.opts.keepsLocalTimes() {
			guesses = append(guesses, Guess{"time-zone", "", r.opts.Location.String(), r.opts.zoneGiven})
		}
		if c.Type == Number && e.units.symbol != "" {
			guesses = append(guesses, c.unitGuess())
		}
		if c.Type == List && !c.kept {
			guesses = append(guesses, Guess{"list-separator", "", r.opts.ListSeparator, true})
		}
	}

	// Timestamps may also appear after the look-ahead or in a later file, so record that this file was not
	// imported by an older release.
	hasZone := slices.ContainsFunc(guesses, func(g Guess) bool { return g.Flag == "time-zone" })
	switch {
	case hasZone:
	case r.opts.addsZone():
		guesses = append(guesses, Guess{"time-zone", "", r.opts.Location.String(), true})
	case len(r.opts.Earlier) == 0:
		guesses = append(guesses, Guess{"time-zone", "", "", false})
	}
	return guesses
}

// hadOtherMark reports whether earlier files had another decimal mark in some column.
func (r *Reader) hadOtherMark(mark byte) bool {
	earlier, isKnown := r.opts.Earlier[r.decimalGuess(0).Key()]
	return isKnown && earlier != string(mark)
}

// inherit applies the decimal mark and date order from earlier files to c, where this file leaves them
// ambiguous.
func (r *Reader) inherit(c *column) {
	mark := r.opts.Earlier[r.decimalGuess(0).Key()]
	// Programs write 1.125 like this in every locale, and so does an export of the collection.
	looksUnformatted := r.delimiter == ',' && c.seen.units.symbol == "" && strings.Contains(c.seen.eitherMark.text, ".")
	switch {
	case c.mark != 0 || c.seen.eitherMark.line == 0 || c.doubtsDots:
	case mark == "," && looksUnformatted:
		c.doubtsDots = true
	case mark == "." || mark == ",":
		c.mark, c.inherited = mark[0], "--decimal "+mark
	}

	if order := r.opts.Earlier[r.orderGuess(c).Key()]; c.order == "" && c.seen.separator != 0 && order != "" {
		c.order, c.inherited = order, "--date-order "+order
	}
}

// KeepType sets a column to the type of its previously imported values: Text, Number, Boolean or List. It has
// no effect on JSON files, or if an option or SetType has chosen a type. Call it before the first Next.
func (r *Reader) KeepType(name string, t Type) {
	c := r.findNamed(name)
	if r.delimiter == 0 || c == nil || c.chosen {
		return
	}

	c.hadNumbers = t == Number
	if c.Type != t {
		c.Type, c.kept = t, true
	}
}
