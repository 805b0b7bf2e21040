package interpret

import (
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file implements the query rules added in analyzer version 4: a trailing space finishes a word, and a
// long number matches however its digits are grouped.

// endsLastWord reports whether what a user has typed shows that its last word is finished.
func (l Lexer) endsLastWord(typed string) bool {
	return l.schema.Analysis >= text.Version4 && strings.TrimRightFunc(typed, unicode.IsSpace) != typed
}

// leastNationalDigits is the length of the shortest telephone number with its area code.
const leastNationalDigits = 8

// groupedNumber is a long number whose digit groups are the query words [first, end).
type groupedNumber struct {
	first, end int
	digits     string
}

// groupedNumbers returns the grouped numbers in the query.
func (e *expander) groupedNumbers() (all []groupedNumber) {
	for n := range e.analyzer.Numbers(e.text) {
		first := 0
		for range e.analyzer.Terms(e.text[:n.Start]) {
			first++
		}
		end := first + len(n.Groups)
		if end > len(e.words) {
			continue
		}
		all = append(all, groupedNumber{first: first, end: end, digits: n.Digits()})

		// An item may omit the country code.
		if national := (text.Number{Groups: n.Groups[1:]}).Digits(); strings.HasSuffix(e.text[:n.Start], "+") && len(national) >= leastNationalDigits {
			all = append(all, groupedNumber{first: first, end: end, digits: national})
		}
	}
	return all
}

// withNumber adds terms for the number that word i is part of, written with different separators or none. If
// the number is still being typed, it also adds up to longer completions of each kind.
func (e *expander) withNumber(i, longer int, all []Term) ([]Term, error) {
	for _, n := range e.numbers {
		if i < n.first || i >= n.end {
			continue
		}

		isOpen := e.isLast(n.end - 1)
		terms, err := e.withTerm(nil, n.digits, joinedWeight)
		if err == nil && isOpen {
			terms, err = e.withBegun(terms, n.digits, longer)
		}
		if err != nil {
			return nil, err
		}
		forms, err := e.forms(n.digits, isOpen, longer)
		if err != nil {
			return nil, err
		}

		known := len(all)
		for _, t := range append(terms, forms...) {
			if !hasTerm(all[:known], t.Term) {
				all = append(all, t)
			}
		}
	}
	return all, nil
}
