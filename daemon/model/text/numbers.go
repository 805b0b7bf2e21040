package text

import (
	"iter"
	"strings"
)

// This file finds long numbers that are written in groups, such as ISBNs and phone numbers. It is part of
// analyzer version 4, and must not change.

const (
	// These lengths cover both local and international phone numbers.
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

// Number is a long number written in groups of digits.
type Number struct {
	Start  int      // byte offset in the text
	Groups []string // at least two, each tokenized as a separate word
}

// Digits returns the folded number without its separators.
func (n Number) Digits() string { return lowerASCII(strings.Join(n.Groups, "")) }

// Numbers iterates over the long numbers in s. Each is valid only until the next iteration. It yields nothing
// before version 4.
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

// appendGroups appends the consecutive digit groups in s[at:] to groups, and returns the end offset of the
// last one.
func appendGroups(groups []string, s string, at int) (_ []string, end int) {
	end = at
	for afterDot, digits := false, 0; ; {
		group := groupAt(s[at:])
		digits += len(group)
		if group == "" || !isDigit(group[len(group)-1]) && digits > isbnDigits { // Too long for an ISBN, so the x marks a phone extension.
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

// groupAt returns the first word of s if it consists of digits and an optional ISBN check character X.
// Otherwise it returns "".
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

// isBeforeDot reports whether the leading digits of s are followed by a dot and another digit.
func isBeforeDot(s string) bool {
	rest := strings.TrimLeft(s, "0123456789")
	return len(rest) > 1 && rest[0] == '.' && isDigit(rest[1])
}

// separatorAt returns the group separator at the start of s, or "" if there is none.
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
