package interpret

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// A word of letters and digits, such as 12v or 2x4x8, also finds the items that write its parts apart: "12 V", "2 in. x 4 in. x 8 ft.".
// The index has no positions, so the items that have all parts are read.
const (
	// maxSpacedParts bounds the parts of such a word.
	maxSpacedParts = 8
	// maxSpacedItems limits how many items are read. Any further items match if they contain the parts
	// anywhere.
	maxSpacedItems = 2000
)

// These match digits that form one number with the start or end of a word, as in 1.5v and m8x1.25.
var (
	numberBefore = regexp.MustCompile(`\d+[./]$`)
	numberAfter  = regexp.MustCompile(`^[./]\d+`)
)

// spacing is one way of splitting a word into separately written parts.
type spacing struct {
	term          string // as a Term.Term
	parts         []string
	before, after string // see numberBefore
	open          bool   // The word is still being typed, so its last part is a prefix.
}

// openMark ends the term of an open spacing.
const openMark = termSeparator + "…"

func (w spacing) weight() uint64 {
	if w.open {
		return beginsWeight
	}
	return joinedWeight
}

// unfinished returns prefix-matching versions of ways, so that "2x4x1" matches "2 in. x 4 in. x 12 ft.".
func unfinished(ways []spacing) (all []spacing) {
	for _, w := range ways {
		if w.after == "" {
			w.term, w.open = w.term+openMark, true
			all = append(all, w)
		}
	}
	return all
}

// spacings returns the ways to split word: into all its parts, and only around multiplication signs, as in
// "M8 x 40" and "10mm x 20mm". before and after are the text that adjoins the word, up to the nearest spaces.
func (l Lexer) spacings(before, word, after string) (all []spacing) {
	if !text.HasDigit(word) || !l.knowsForms() || text.Unspaced(word) {
		return nil
	}
	parts := codeParts.FindAllString(l.analyzer.Fold(word), -1)
	if len(parts) < 2 || len(parts) > maxSpacedParts {
		return nil
	}

	ways := [][]string{parts}
	if whole := measures(parts); len(whole) > 1 && len(whole) < len(parts) {
		ways = append(ways, whole)
	}
	for _, way := range ways {
		terms := make([]string, len(way))
		for i, part := range way {
			terms[i] = l.analyzer.Term(part)
		}
		all = append(all, spacing{
			term: strings.Join(terms, termSeparator), parts: way, before: numberBefore.FindString(before), after: numberAfter.FindString(after),
		})
	}
	return all
}

// measures rejoins parts so that they are split only at multiplication signs.
func measures(parts []string) (all []string) {
	measure := ""
	for i, part := range parts {
		if unit, isSign := strings.CutSuffix(part, "x"); isSign && i > 0 && i < len(parts)-1 {
			all, measure = append(all, measure+unit, "x"), ""
		} else {
			measure += part
		}
	}
	return append(all, measure)
}

// isTimes reports whether part i is the multiplication sign between two dimensions.
func (w spacing) isTimes(i int) bool {
	return w.parts[i] == "x" && i > 0 && (i < len(w.parts)-1 || w.open)
}

// havingSpaced returns a new set of the items that have the parts of a word.
func (d *dictionary) havingSpaced(w spacing) (text.Set, error) {
	items, err := d.havingParts(w)
	if err != nil || items.IsEmpty() {
		return items, err
	}

	read := 0
	for n := range items.All() {
		read++
		if read > maxSpacedItems && w.open { // A prefix is too weak a match to accept unchecked.
			items.Delete(n)
			d.truncate(api.TruncatedCompletions)
			continue
		}
		if read > maxSpacedItems {
			break
		}

		inOrder, err := d.writesApart(n, w)
		if err != nil {
			return nil, err
		}
		if !inOrder {
			items.Delete(n)
		}
	}
	return items, nil
}

// spacedItem is an item with a spacing.
type spacedItem struct {
	number              uint32
	term, before, after string
}

func (w spacing) of(number uint32) spacedItem { return spacedItem{number, w.term, w.before, w.after} }

// writesApart reports whether one of the item's strings contains w's parts in order.
//
// Extracting an item's strings costs more than searching them, and the last word's open spacing usually needs
// the same items, so that spacing is checked in the same pass.
func (d *dictionary) writesApart(number uint32, w spacing) (bool, error) {
	if inOrder, isKnown := d.writingApart[w.of(number)]; isKnown {
		return inOrder, nil
	}
	attrs, err := d.index.Attrs(number)
	if err != nil {
		return false, err
	}

	twin := slices.IndexFunc(d.spaced, func(other spacing) bool { return other.open && !w.open && slices.Equal(other.parts, w.parts) })
	inOrder, twinInOrder := false, false
	for value := range d.schema.Texts(attrs) {
		lower := strings.ToLower(value)
		inOrder = inOrder || w.isIn(lower)
		twinInOrder = twinInOrder || twin >= 0 && d.spaced[twin].isIn(lower)
		if inOrder && (twinInOrder || twin < 0) {
			break
		}
	}

	if twin >= 0 {
		if d.writingApart == nil {
			d.writingApart = map[spacedItem]bool{}
		}
		d.writingApart[d.spaced[twin].of(number)] = twinInOrder
	}
	return inOrder, nil
}

// havingParts returns a new set of the items that have the parts of a word anywhere.
func (d *dictionary) havingParts(w spacing) (text.Set, error) {
	var needed []Token
	for i, part := range w.parts {
		if term := d.analyzer.Term(part); !w.isTimes(i) { // The × sign is not indexed as a word.
			needed = append(needed, Token{Word: part, Term: term, Variant: term})
		}
	}
	last := len(needed) - 1
	if !w.open || w.isTimes(len(w.parts)-1) {
		return d.havingAll(needed)
	}

	items, err := d.havingAll(needed[:last])
	if err != nil || items.IsEmpty() {
		return items, err
	}
	longer, err := d.withBegun(nil, needed[last].Word, completions)
	if err != nil {
		return nil, err
	}
	begun := d.index.NewSet()
	for _, t := range longer {
		if t.Term == needed[last].Term { // The closed spacing finds those items.
			continue
		}
		if err := d.addPostings(begun, text.AppendWordTerm(nil, t.Term), t.head); err != nil {
			return nil, err
		}
	}
	items.Keep(begun)
	return items, nil
}
