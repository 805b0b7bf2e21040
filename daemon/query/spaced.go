package query

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/text"
)

// A word of letters and digits, such as 12v or 2x4x8, also finds the items that write its parts apart: "12 V", "2 in. x 4 in. x 8 ft.".
// The index has no positions, so the items that have all parts are read.
const (
	// maxSpacedParts bounds the parts of such a word.
	maxSpacedParts = 8
	// maxSpacedItems bounds the items that are read. Further ones count because they have the parts anywhere.
	maxSpacedItems = 2000
)

// times is what stands between two measures: a unit, if any, and the sign.
const times = `\s*(?:\pL{1,6}\.?|["'′″])?\s*[x×*]\s*`

// spacedTerm returns the DictionaryTerm for the parts of a folded word; empty: it has only one, or too many.
func (s *search) spacedTerm(plain string) string {
	if !text.HasDigit(plain) || s.c.Analysis == text.Version1 || text.Unspaced(plain) {
		return ""
	}
	parts := codeParts.FindAllString(plain, -1)
	if len(parts) < 2 || len(parts) > maxSpacedParts {
		return ""
	}
	for i, part := range parts {
		parts[i] = s.analyzer.Term(part)
	}
	return strings.Join(parts, termSeparator)
}

// isTimes reports whether part number i of a word is the sign between two measures.
func isTimes(parts []string, i int) bool { return parts[i] == "x" && i > 0 && i < len(parts)-1 }

// spacedPattern returns an expression for the texts in lower case that have the parts of a word in order. The 2 of "1/2" or "1.2" is no 2.
func spacedPattern(parts []string) *regexp.Regexp {
	pattern := `(?:^|[^\pL\d./]|(?:^|\D)[./])`
	for i, part := range parts {
		switch {
		case isTimes(parts, i):
			pattern += times
		case i == 0 || isTimes(parts, i-1):
			pattern += part
		default:
			pattern += `[\s.-]*` + part
		}
	}
	return regexp.MustCompile(pattern + `(?:$|[^\pL\d./]|[./](?:$|\D))`) // The parts are letters or digits.
}

// havingSpaced returns the items that have the parts of a word.
func (s *search) havingSpaced(word string) (text.Set, error) {
	parts := codeParts.FindAllString(s.analyzer.Fold(word), -1)
	var needed []analysed
	for i, part := range parts {
		if term := s.analyzer.Term(part); !isTimes(parts, i) { // The sign × is no word.
			needed = append(needed, analysed{term: term, variant: term})
		}
	}
	items, err := s.havingAll(needed)
	if err != nil || items.Len() == 0 {
		return items, err
	}

	pattern, read := spacedPattern(parts), 0
	for n := range numbersOf(slices.Clone(items)) {
		if read++; read > maxSpacedItems {
			break
		}
		doc, _, err := document(s.view, s.c.ID, s.table.ID(n))
		if err != nil {
			return nil, err
		}

		found := false
		for value := range s.c.Texts(doc.Attrs) {
			found = found || pattern.MatchString(strings.ToLower(value))
		}
		if !found {
			items.Delete(n)
		}
	}
	return items, nil
}
