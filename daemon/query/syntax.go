package query

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Parse divides what a user has typed into the text by which items are ranked, and the phrases that they must have or lack. Every
// input has a meaning, because it comes from a search box:
//
//   - A quote opens a phrase unless it follows a letter or digit, as in 12" vinyl. The phrase ends at the next quote of any kind, or
//     with the input.
//   - A hyphen negates if it follows a space or begins the input, and a quote or a word with letters follows it. So spider-man, a - b,
//     --force, -5 and -20C are ordinary text. It negates everything up to the next space, as a phrase.
//   - The signs × and * between two measures stand for the x of 2x4.
//
// Without any of these, the text is the input.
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
	// signedUnits are those of quantities that are often negative, such as the temperature for which a sleeping bag is made.
	signedUnits = []string{"c", "f", "º", "ºc", "ºf", "deg", "db", "dba", "dbi", "dbm", "dpt"}
)

// withPlainTimes replaces the signs between measures by an x, also the one at the end of an input that is still being typed.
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

// beginsWithMeasure reports whether s begins with a word such as 2x4 or 18V, which a hyphen excludes and does not make negative.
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
