package query

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Parse divides what a user has typed into the text by which items are ranked, and the phrases that they must have or lack. Every
// input has a meaning, because it comes from a search box:
//
//   - A quote opens a phrase unless it follows a letter or digit, as in 12" vinyl. The phrase ends at the next quote of any kind, or
//     with the input.
//   - A hyphen negates if it follows a space or begins the input, and a letter or a quote follows it. So spider-man, a - b, --force
//     and -5 are ordinary text. It negates everything up to the next space, as a phrase.
//
// Without phrases, the text is the input.
func Parse(input string) (ranked string, phrases []Phrase) {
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
		case negates && unicode.IsLetter(next):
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
