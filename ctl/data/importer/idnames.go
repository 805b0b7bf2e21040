package importer

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// A search matches an id only as a whole, so an id column of names is also imported as an attribute.

// keepIDFlag is the flag that overrides the decision, and the prefix of its key in Guesses.
const keepIDFlag = "keep-id"

var (
	// codeColumn matches the name of a column that holds identifiers, even if they are spelled with letters.
	codeColumn = regexp.MustCompile(`(?i:(?:^|[ _.-])(?:id|key|no)|sku|code|handle|slug|uuid|asin|itemid|productid)$|[a-z](?:Id|ID)$`)
	// nameColumn matches the name of a column that holds names, even if they are short or in upper case.
	nameColumn = regexp.MustCompile(`(?i)name|title`)
	// word matches a token of letters, with the punctuation that names have around and within a word.
	word = regexp.MustCompile(`^\pP*([\pL\pM]+(?:['’._&·・-][\pL\pM]+)*)\pP*$`)
)

// decideKeepID sets m.KeepsID. A short file may have untypical ids, so the decision for earlier files takes
// precedence over this file's values.
func (m *Mapping) decideKeepID(r *table.Reader) {
	if m.Kind != Items {
		return
	}

	column := m.Columns[ID]
	earlier, err := strconv.ParseBool(m.choices.Earlier[m.keepIDGuess().Key()])
	switch {
	case m.choices.KeepID != nil:
		m.KeepsID = *m.choices.KeepID
	case err == nil:
		m.KeepsID = earlier
	case r.Filled("attrs.id") > 0: // A CSV export has the attribute in this column already.
	default:
		m.KeepsID = areNames(column, r.Distinct(column).Values)
	}
}

func (m *Mapping) keepIDGuess() table.Guess {
	return table.Guess{Flag: keepIDFlag, Scope: " " + bare(m.Columns[ID]), Value: strconv.FormatBool(m.KeepsID), Given: true}
}

// isAttribute reports whether the named column of an item file becomes an attribute.
func (m *Mapping) isAttribute(name string) bool { return m.KeepsID || name != m.Columns[ID] }

// IDNote explains why the id column is also an attribute, or returns "" if it is not.
func (m *Mapping) IDNote() string {
	if !m.KeepsID {
		return ""
	}
	return fmt.Sprintf("the id column %q is also kept as an attribute, so that a search finds its words (--%s=false)", m.Columns[ID], keepIDFlag)
}

// areNames reports whether at least half of a column's values are names rather than codes.
func areNames(column string, values []string) bool {
	names := 0
	for _, value := range values {
		if isName(column, value) {
			names++
		}
	}
	return names > 0 && 2*names >= len(values)
}

func isName(column, value string) bool {
	var found []string
	tokens := strings.Fields(value)
	for _, token := range tokens {
		if match := word.FindStringSubmatch(token); match != nil {
			found = append(found, match[1])
		}
	}

	switch {
	case codeColumn.MatchString(column):
		return len(found) >= 2
	case nameColumn.MatchString(column):
		return len(found) >= 1
	}
	return len(found) >= 2 || slices.ContainsFunc(found, isUnlikeCode)
}

// isUnlikeCode reports whether a word is too long to be a code such as en or AAPL. The lengths are in bytes,
// so that a short word in a script such as Chinese qualifies.
func isUnlikeCode(word string) bool {
	if strings.ContainsFunc(word, unicode.IsLower) {
		return len(word) >= 3
	}
	return len(word) >= 5
}
