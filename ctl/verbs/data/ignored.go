package data

import (
	"fmt"
	"strings"
)

// attributeNotes maps a parameter to the note for a PARAMETER.ATTRIBUTE entry in a response's "ignored"
// field.
var attributeNotes = map[string]string{
	"filter": "--filter: no item has a suitable value in %q; check the name, and whether the values are numbers, timestamps or strings",
	"boost":  "--boost: no item has a suitable value in %q; check the name, and whether the values are numbers, timestamps or strings",
	"facets": "--facets: no item has a value in %q",
	"bounds": "--bounds: no item has a number in %q",
	"sort":   "--sort: no item on this page has a value in %q",
}

// ignoredNotes explains the parameters that a search or feed response lists as ignored.
func ignoredNotes(ignored []string) (notes []string) {
	for _, entry := range ignored {
		parameter, attribute, hasAttribute := strings.Cut(entry, ".")
		switch note, isKnown := attributeNotes[parameter]; {
		case entry == "sort.distance":
			notes = append(notes, fmt.Sprintf(note, attribute)+"; for the distance from --near, use --order near")
		case hasAttribute && isKnown:
			notes = append(notes, fmt.Sprintf(note, attribute))
		case entry == "distinct":
			notes = append(notes, "--distinct has no effect, because none of these items has that attribute")
		case entry == "facet_count":
			notes = append(notes, "--facet-count groups has no effect without both --distinct and --facets")
		case entry == "snippet":
			notes = append(notes, "none of these items has text in the attributes of --snippet")
		case entry == "boost":
			notes = append(notes, "--boost has no effect, because this order has no score")
		}
	}
	return notes
}
