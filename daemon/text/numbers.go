package text

import (
	"iter"
	"strings"
)

// This file finds long numbers that are written in groups, such as ISBNs and phone numbers. It is part of
// analyzer version 4, and must not change.

const (
	// The length of a long number ranges from a local to an international phone number.
	minNumberDigits, maxNumberDigits = 7, 17
	// maxGroups is the maximum number of groups. More suggest a table.
	maxGroups = 8
	// maxSingleDigits is the maximum number of single-digit groups. More suggest a list or fractions.
	maxSingleDigits = 3
	// maxSeparatorBytes is the length of ") - ".
	maxSeparatorBytes = 4
	// areaDigits is the usual length of an area code, and nationalDigits is the length of a number including
	// it.
	areaDigits, nationalDigits = 3, 10
	// maxCountryDigits is the length of the longest country code.
	maxCountryDigits = 3
	// isbnDigits is the length of an ISBN that may end in an X.
	isbnDigits = 10
)

// Number is a long number in groups.
type Number struct {
	Start  int      // byte offset in the text
	Groups []string // two or more, each of which is a word
}

// Digits returns the folded number without its separators.
func (n Number) Digits() string { return lowerASCII(strings.Join(n.Groups, "")) }

// Numbers iterates over the long numbers in s. Each is valid until the next one. Versions before 4 have none.
func (a *Analyzer) Numbers(s string) iter.Seq[Number] {
	return func(yield func(Number) bool) {
		if a.version < Version4 {
			return
		}

		var groups []string
		for at := 0; at < len(s); at++ {
			if !isDigit(s[at]) || endsInLetter(s[:at]) {
				continue
			}
			start := at
			groups, at = appendGroups(groups[:0], s, start)
			if isLongNumber(groups) && !yield(Number{start, groups}) {
				return
			}
		}
	}
}

// appendGroups appends the groups of digits that follow each other from a place on, and returns the end of the last one.
func appendGroups(groups []string, s string, at int) (_ []string, end int) {
	end = at
	for afterDot, digits := false, 0; ; {
		group := groupAt(s[at:])
		digits += len(group)
		if group == "" || !isDigit(group[len(group)-1]) && digits > isbnDigits { // Such an x begins an extension.
			return groups, end
		}
		groups = append(groups, group)
		end = at + len(group)

		separator := separatorAt(s[end:])
		at = end + len(separator)
		if separator == " / " && digits >= nationalDigits { // A second number follows.
			return groups, end
		}

		// A single dot is a decimal point.
		isDot := separator == "."
		if separator == "" || isDot && !afterDot && !isBeforeDot(s[at:]) {
			return groups, end
		}
		afterDot = isDot
	}
}

// groupAt returns the word at the beginning of s if it consists of digits, apart from the X that may end an ISBN.
func groupAt(s string) string {
	n := 0
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	if n < len(s) && s[n] == 'X' || n < len(s) && s[n] == 'x' && (n > 0 || isLastWord(s[1:])) {
		n++
	}

	if n < len(s) {
		if next, _ := roleAt(s[n:]); next == letter || next == mark {
			return ""
		}
	}
	return s[:n]
}

// isLastWord reports whether rest, the text after an x, shows that the x is not a multiplication sign.
func isLastWord(rest string) bool { return !strings.HasPrefix(rest, " ") || rest == " " }

// isBeforeDot reports whether s begins with digits, a dot and a further digit.
func isBeforeDot(s string) bool {
	rest := strings.TrimLeft(s, "0123456789")
	return len(rest) > 1 && rest[0] == '.' && isDigit(rest[1])
}

// separatorAt returns what separates two groups at the beginning of s, which may be empty.
func separatorAt(s string) string {
	if strings.HasPrefix(s, ".") {
		return "."
	}
	for i, r := range s {
		if !strings.ContainsRune(" -()/\u00a0\u2009\u202f‐‑‒–", r) {
			return s[:i]
		}
		if i >= maxSeparatorBytes {
			break
		}
	}
	return ""
}

func isLongNumber(groups []string) bool {
	if len(groups) < 2 || len(groups) > maxGroups {
		return false
	}

	digits, singles, hasLetter := 0, 0, false
	for _, group := range groups {
		if hasLetter {
			return false
		}
		digits += len(group)
		hasLetter = !isDigit(group[len(group)-1])
		if len(group) == 1 {
			singles++
		}
	}

	return digits >= minNumberDigits && digits <= maxNumberDigits && singles <= maxSingleDigits && (!hasLetter || digits == isbnDigits)
}

// addNumbers indexes each long number in s as joined words: in full, without its country and area codes, and
// without a last group that may start the next sentence.
func (d *Document) addNumbers(a *Analyzer, s string, weight int) {
	if a.version < Version4 || countDigits(s) < minNumberDigits {
		return
	}

	add := func(groups []string) {
		if len(groups) <= MaxJoined && isLongNumber(groups) {
			d.addJoined([]byte(Number{Groups: groups}.Digits()), len(groups[0]), weight)
		}
	}

	for n := range a.Numbers(s) {
		add(n.Groups)

		isInternational := strings.HasSuffix(s[:n.Start], "+")
		for first := 1; first <= 2 && first < len(n.Groups); first++ {
			if isInternational || len(n.Groups[first]) >= areaDigits {
				add(n.Groups[first:])
			}
		}

		shorter := Number{Groups: n.Groups[:len(n.Groups)-1]}
		last := n.Groups[len(n.Groups)-1]
		if len(last) > 1 && len(shorter.Digits()) >= nationalDigits {
			add(shorter.Groups)
		}
	}
	d.addNationalNumbers(s, weight)
}

// addNationalNumbers indexes numbers such as +14155552671 without their country code. The code's length is
// unknown, so it tries each one.
func (d *Document) addNationalNumbers(s string, weight int) {
	for {
		_, after, found := strings.Cut(s, "+")
		if !found {
			return
		}
		s = after

		digits := groupAt(s)
		if len(digits) < nationalDigits || len(digits) > maxNumberDigits || !isDigit(digits[len(digits)-1]) {
			continue
		}
		for code := 1; code <= maxCountryDigits; code++ {
			d.addJoined([]byte(digits[code:]), 1, weight)
		}
	}
}
