package importer

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// These limits distinguish list elements from clauses in a sentence.
const (
	maxElementWords = 4
	maxElementBytes = 60
)

var (
	// barCell matches a cell such as Drama|Crime. It ignores a bar next to a space, which is common in
	// titles.
	barCell = regexp.MustCompile(`[^\s|]\|[^\s|]`)
	// arrayCell matches a JSON, Python or PostgreSQL array.
	arrayCell = regexp.MustCompile(`^\[\s*(["'].*["']|[-\d][-\d.,\s]*,[-\d.,\s]*)\s*\]$|^\{(?:[^{}:]*,[^{}:]*|"[^"]*")\}$`)
	// listName matches the bare name of a column that usually has several values.
	listName = regexp.MustCompile(`(?:tags|genres?|categories|keywords|labels|topics|colou?rs|sizes|materials|skills|^cast|^actors|` +
		`languages|countries|platforms|allergens|amenities)$`)
	// markup matches text whose commas and semicolons are part of HTML, CSS, JSON or a URL.
	markup = regexp.MustCompile(`&#?\w+;|[<>{}\[\]=]|://|:.*;`)
)

// ListNotes returns a note for each attribute whose cells in rows look like lists but are stored as single
// strings.
func (f *File) ListNotes(rows []table.Row) (notes []string) {
	if f.Kind != Items {
		return nil
	}

	texts, unsplit := map[string][]string{}, map[string][]string{}
	current := f.reader.ListSeparator()
	for _, row := range rows {
		for _, field := range row.Fields {
			isOneElement := bytes.Equal(field.JSON, append(appendQuoted([]byte("["), field.Text), ']'))
			if field.JSON[0] == '"' {
				texts[field.Name] = append(texts[field.Name], string(field.Text))
			} else if isOneElement {
				unsplit[field.Name] = append(unsplit[field.Name], string(field.Text))
			}
		}
	}

	for _, c := range f.Form().Columns {
		if c.Name == f.Columns[ID] {
			continue
		}

		flags, cells := "--list "+words.Quote(c.Name), texts[c.Name]
		if c.Type == table.List {
			cells = unsplit[c.Name]
			if isSplit := len(cells) < filledIn(rows, c.Name); isSplit {
				continue
			}
		}

		separator, example := likelyList(c, cells, len(rows))
		if example == "" {
			continue
		}
		if separator != "" && separator != current {
			flags += " --list-separator " + words.Quote(separator)
		}
		notes = append(notes, fmt.Sprintf("%s is kept as a single string; %s would make it a list, for values such as %q", c.Name, flags, api.Shortened(example)))
	}
	return notes
}

// filledIn counts the rows that have a value in a column.
func filledIn(rows []table.Row, column string) (filled int) {
	for _, row := range rows {
		if row.Field(column) != nil {
			filled++
		}
	}
	return filled
}

// likelyList guesses whether column c contains lists. It returns their separator and an example cell, which
// is empty if it finds none. The separator is empty for array literals.
func likelyList(c table.Column, cells []string, rows int) (separator, example string) {
	if i := slices.IndexFunc(cells, arrayCell.MatchString); i >= 0 && c.Type != table.List {
		return "", cells[i]
	}
	if i := slices.IndexFunc(cells, barCell.MatchString); i >= 0 {
		return "|", cells[i]
	}

	isNamed := c.Type == table.List || listName.MatchString(bare(c.Name))
	for _, separator := range []string{"|", ";", ","} {
		s := splitCells(cells, separator)
		mostHaveBars := separator == "|" && 2*s.separated > rows
		isFrequent := 3*s.separated >= len(cells)
		isUnlikeText := separator == ";" || s.tight == s.separated && len(s.lengths) > 1
		if mostHaveBars || s.areShort() && (isNamed || s.areMixed() || isFrequent && isUnlikeText) {
			return separator, s.first
		}
	}
	return "", ""
}

// splitting summarizes the result of splitting a column's cells on one separator.
type splitting struct {
	separated int    // number of cells that contain the separator
	first     string // the first of them
	prose     int    // separated cells whose parts do not look like list elements
	tight     int    // separated cells with words and no space after the separator

	lengths           map[int]bool    // distinct part counts across all cells
	parts             map[string]bool // distinct parts of the separated cells
	leading, trailing map[string]bool // the first and the last parts of those cells
}

func splitCells(cells []string, separator string) splitting {
	s := splitting{lengths: map[int]bool{}, parts: map[string]bool{}, leading: map[string]bool{}, trailing: map[string]bool{}}
	for _, cell := range cells {
		parts := strings.Split(strings.TrimSuffix(cell, separator), separator)
		s.lengths[len(parts)] = true
		if len(parts) == 1 {
			continue
		}

		s.separated++
		if s.separated == 1 {
			s.first = cell
		}
		for i, part := range parts {
			parts[i] = strings.TrimSpace(part)
			s.parts[parts[i]] = true
		}
		s.leading[parts[0]], s.trailing[parts[len(parts)-1]] = true, true

		hasWords := strings.ContainsFunc(cell, unicode.IsLetter)
		if hasWords && !strings.Contains(cell, separator+" ") {
			s.tight++
		}

		isDecimal := separator == "," && len(parts) == 2 && !hasWords
		if isDecimal || markup.MatchString(cell) || slices.ContainsFunc(parts, isPhrase) {
			s.prose++
		}
	}
	return s
}

func isPhrase(part string) bool {
	return len(part) > maxElementBytes || len(strings.Fields(part)) > maxElementWords
}

// areShort reports whether any cells contain the separator, and at least 80% of them split into short
// elements.
func (s *splitting) areShort() bool { return s.separated > 0 && 5*s.prose <= s.separated }

// areMixed reports whether the same elements appear at different positions in cells of different lengths, as
// tags do. By contrast, the parts of an address or a name such as "Austen, Jane" have fixed positions.
func (s *splitting) areMixed() bool {
	moved := 0
	for part := range s.leading {
		if s.trailing[part] {
			moved++
		}
	}
	return len(s.lengths) > 1 && moved >= 3 && 5*moved >= len(s.parts)
}
