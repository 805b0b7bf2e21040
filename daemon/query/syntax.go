package query

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Parse splits the user's input into the text used for ranking and the required and excluded phrases. The
// input comes from a search box, so there are no syntax errors:
//
//   - A quote opens a phrase unless it follows a letter or digit, as in 12" vinyl. The phrase ends at the
//     next quote of any kind, or at the end of the input.
//   - A hyphen negates if it follows a space or starts the input, and is followed by a quote or a word with
//     letters. So spider-man, a - b, --force, -5 and -20C are ordinary text. Everything up to the next space
//     is negated as a phrase.
//   - Between two dimensions, × and * are equivalent to the x in 2x4.
//
// Input that uses none of this syntax is returned unchanged.
func Parse(input string) (ranked string, phrases []Phrase) {
	input = withPlainTimes(input)

	var b strings.Builder
	before := ' '
	for rest := input; rest != ""; {
		r, n := utf8.DecodeRuneInString(rest)
		next, m := utf8.DecodeRuneInString(rest[n:])
		negates := r == '-' && unicode.IsSpace(before)
		var p Phrase
		switch {
		case negates && isQuote(next):
			p, rest = quoted(rest[n+m:])
			p.Not, p.Open = true, false
		case negates && (unicode.IsLetter(next) || beginsWithMeasure(rest[n:])):
			end := strings.IndexFunc(rest, unicode.IsSpace)
			if end < 0 {
				end = len(rest)
			}
			p, rest = Phrase{Text: rest[n:end], Not: true}, rest[end:]
		case isQuote(r) && !endsWord(before):
			p, rest = quoted(rest[n:])
			b.WriteString(" " + p.Text + " ")
		default:
			b.WriteString(rest[:n])
			before, rest = r, rest[n:]
			continue
		}
		before = ' '
		if strings.TrimSpace(p.Text) != "" {
			phrases = append(phrases, p)
		}
	}
	if len(phrases) == 0 {
		return input, nil
	}
	return strings.TrimSpace(b.String()), phrases
}

var (
	// times matches a sign between two measures. The digit after it is not part of the match, because it may begin the next one.
	times = regexp.MustCompile(`(\d\pL{0,3})(?:\s*×\s*|\*)`)
	// measure matches a number with the letters that follow it.
	measure = regexp.MustCompile(`^\d+(?:[.,/]\d+)?(\pL+)`)
	// signedUnits lists the units of quantities that are often negative, such as a sleeping bag's temperature
	// rating.
	signedUnits = []string{"c", "f", "º", "ºc", "ºf", "deg", "db", "dba", "dbi", "dbm", "dpt"}
)

// withPlainTimes replaces multiplication signs between dimensions with x, including a trailing × in input
// that is still being typed.
func withPlainTimes(input string) string {
	if !strings.ContainsAny(input, "×*") {
		return input
	}

	var b strings.Builder
	copied := 0
	for _, match := range times.FindAllStringSubmatchIndex(input, -1) {
		endOfMeasure, end := match[3], match[1]
		isUnfinished := end == len(input) && input[end-1] != '*'
		if isUnfinished || end < len(input) && input[end] >= '0' && input[end] <= '9' {
			b.WriteString(input[copied:endOfMeasure] + "x")
			copied = end
		}
	}
	return b.String() + input[copied:]
}

// beginsWithMeasure reports whether s starts with a word such as 2x4 or 18V, before which a hyphen means
// exclusion rather than a minus sign.
func beginsWithMeasure(s string) bool {
	parts := measure.FindStringSubmatch(s)
	return parts != nil && !slices.Contains(signedUnits, strings.ToLower(parts[1]))
}

// quoted returns the phrase at the beginning of s, which follows a quote, and what follows the phrase.
func quoted(s string) (p Phrase, rest string) {
	end := strings.IndexFunc(s, isQuote)
	if end < 0 {
		return Phrase{Text: s, Open: true}, ""
	}
	_, n := utf8.DecodeRuneInString(s[end:])
	return Phrase{Text: s[:end]}, s[end+n:]
}

// isQuote reports whether r is a double quote of some keyboard. Languages disagree about which of them open and which close.
func isQuote(r rune) bool { return strings.ContainsRune(`"“”„‟«»＂「」『』`, r) }

// endsWord reports whether a quote after r belongs to a word. In scripts without spaces a phrase may begin anywhere.
func endsWord(r rune) bool {
	return (unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r)) &&
		!unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai)
}
