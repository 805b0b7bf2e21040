package table

import "slices"

// maxDistinct is the number of distinct values that the look-ahead keeps for each column.
const maxDistinct = 64

// Distinct summarizes the values of a column in the look-ahead, without empty cells and placeholders.
type Distinct struct {
	// Values lists the first distinct values, in file order. More is set if the column has others.
	Values []string
	More   bool
	// Cells counts the cells that have a value, and Numbers counts the numeric ones.
	Cells, Numbers int
	// Nested is set if a value is a JSON object or array.
	Nested bool
}

func (d *Distinct) add(c *cell, text []byte) {
	d.Nested = d.Nested || c.isJSON() && isContainer(text)
	if d.More {
		return
	}

	for _, known := range d.Values {
		if known == string(text) {
			return
		}
	}
	if len(d.Values) == maxDistinct {
		d.More = true
		return
	}
	d.Values = append(d.Values, string(text))
}

// Distinct returns the values of the named column. The result is zero for a path or a fallback list.
func (r *Reader) Distinct(name string) Distinct {
	c := r.findNamed(name)
	if c == nil || slices.Contains(r.derived, c) {
		return Distinct{}
	}

	d := c.seen.distinct
	d.Cells, d.Numbers = c.seen.values, c.seen.numbers
	return d
}
