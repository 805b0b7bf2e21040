// Package filter says which items of a collection a feed or a search is about, by their ids and attributes.
//
// Callers: query, data, and httpd, which parses filters.
package filter

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// MaxConditions bounds a Filter. Those in groups count one by one.
const MaxConditions = 16

// ID is the Attribute of a condition on the id of an item.
const ID = "id"

// Filter selects the items that satisfy all its conditions. An empty Filter selects all.
type Filter []Condition

// Condition holds for an item if one of the Values of its attribute is among the values or in one of the ranges; with
// Not, if that is not so. A group has Either or Element instead of values and ranges.
type Condition struct {
	Attribute string   `json:"Attribute"` // a path, or ID
	Not       bool     `json:"Not"`
	Values    []string `json:"Values"`
	Ranges    []Range  `json:"Ranges"`
	Any       bool     `json:"Any,omitempty"` // every value satisfies the condition

	// Either has alternatives, one of which must hold. They have no Either themselves, and the group has no other field.
	Either Filter `json:"Either,omitempty"`
	// Element has conditions that must all hold for one of the objects at Attribute. Their paths begin in that object. They are no groups.
	Element Filter `json:"Element,omitempty"`

	// Within has the items in a circle, and the condition has no other field. No text of a filter has it.
	Within *Circle `json:"Within,omitempty"`
}

// Key returns the name of an attribute or a value as it is in the canonical form of JSON, without quotes.
func Key(s string) []byte {
	quoted := entity.AppendString(nil, s)
	return quoted[1 : len(quoted)-1]
}

// Forms returns the forms in which the index may have a value of a filter: as a text and, if it is a number, as that.
func Forms(s string) [][]byte {
	all := [][]byte{Key(s)}
	if strings.Trim(s, "0123456789+-.eE") == "" {
		number := entity.AppendNumber(nil, []byte(s))
		if string(number) != s {
			all = append(all, number)
		}
		if other := OtherSpelling(string(number)); other != "" {
			all = append(all, []byte(other))
		}
	}
	return all
}

// OtherSpelling returns the second result that entity.AppendNumber has for an equal number; empty: there is none. From 2^53 on it
// keeps the digits of an integer, and writes a float with an exponent.
func OtherSpelling(number string) string {
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || math.Abs(f) < 1<<53 {
		return ""
	}

	integer, float := strconv.FormatFloat(f, 'f', -1, 64), strconv.FormatFloat(f, 'g', -1, 64)
	switch number {
	case integer:
		return float
	case float:
		return integer
	}
	return ""
}

// Indexed reports whether the postings of the Forms of c.Values are exactly the items for which c holds.
func (c Condition) Indexed() bool {
	// The index has the number 1.1 and the text "1.1" under one term, and 1.10 equals only the number.
	return c.plain() && !slices.ContainsFunc(c.Values, func(v string) bool { return len(Forms(v)) > 1 })
}

// plain reports whether c only lists values of the kind that the index stores.
func (c Condition) plain() bool {
	return len(c.Ranges) == 0 && !c.extended() && !slices.ContainsFunc(c.Values, func(v string) bool {
		x := value.Read(v)
		return x.IsInstant() // It has many spellings.
	})
}

// extended reports whether c uses an operator, a path or a value that the index has no terms for.
func (c Condition) extended() bool {
	return c.Any || c.IsGroup() || c.Within != nil || c.Attribute == ID || strings.Contains(c.Attribute, ".") || len(Key(c.Attribute)) > entity.MaxIDBytes ||
		slices.ContainsFunc(c.Values, func(v string) bool { return len(Key(v)) > entity.MaxValueBytes })
}
