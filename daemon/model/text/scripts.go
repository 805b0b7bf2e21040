package text

import (
	"strings"
	"unicode/utf8"
)

// This file holds analyzer version 2's rules for scripts, in addition to the letter table. Like that table,
// it must not change.

// role classifies the non-ASCII rune r for tokenizing in version 2. Here an ideograph is any character in a
// script that does not reliably separate words with spaces, and a mark is anything that attaches to the
// preceding character.
func role(r rune) class {
	switch r {
	case 0x2bb, 0x2bc: // apostrophes that Unicode counts as letters
		return none
	case 0xad, 0x200d, 0x2060: // soft hyphen, joiners
		return mark
	}
	c := classOf(r)
	if c != letter || r < 0x591 {
		return c
	}
	switch {
	case optional(r), attached(r):
		return mark
	case digit(r) != 0:
		return letter
	case r >= 0xe01 && r <= 0xeff, r >= 0x1000 && r <= 0x109f, r >= 0x1780 && r <= 0x17ff, // Thai, Lao, Myanmar, Khmer
		r >= 0x1100 && r <= 0x115f, r >= 0x3131 && r <= 0x318e, r >= 0xac00 && r <= 0xd7a3, // Hangul
		r == 0x3006, r == 0xff70:
		return ideograph
	}
	return letter
}

// attached reports whether r is a vowel sign, tone mark or final consonant that combines with the preceding
// character.
func attached(r rune) bool {
	return r == 0xe31 || r >= 0xe34 && r <= 0xe3a || r >= 0xe47 && r <= 0xe4e || // Thai
		r == 0xeb1 || r >= 0xeb4 && r <= 0xebc || r >= 0xec8 && r <= 0xece || // Lao
		r >= 0x102b && r <= 0x103e || r >= 0x1056 && r <= 0x1059 || // Myanmar
		r >= 0x1160 && r <= 0x11ff || // Hangul
		r >= 0x17b4 && r <= 0x17d3 || r == 0x17dd || // Khmer
		r == 0x3099 || r == 0x309a || r == 0xff9e || r == 0xff9f // kana
}

// optional reports whether r is a mark that is usually omitted in writing, such as a Hebrew or Arabic vowel
// point.
func optional(r rune) bool {
	return r == 0xad || r == 0x200d || r == 0x2060 ||
		r >= 0x591 && r <= 0x5c7 || // Hebrew
		r >= 0x610 && r <= 0x61a || r == 0x640 || r >= 0x64b && r <= 0x65f || r == 0x670 || r >= 0x6d6 && r <= 0x6ed // Arabic
}

// digit converts an Arabic, Persian, Devanagari, Thai, Lao, Myanmar or Khmer digit to ASCII. It returns 0 for
// any other rune.
func digit(r rune) byte {
	for _, zero := range [...]rune{0x660, 0x6f0, 0x966, 0xe50, 0xed0, 0x1040, 0x17e0} {
		if r >= zero && r <= zero+9 {
			return '0' + byte(r-zero)
		}
	}
	return 0
}

// appendPlain appends word in lower case, without accents or optional marks, and with equivalent letters
// normalized. The result is truncated to the maximum term length.
func appendPlain(b []byte, word string) []byte {
	if isASCII(word) {
		return appendFolded(b, word)
	}
	var folded []byte
	for _, r := range composed(word) {
		if len(folded) > 4*maxWordBytes {
			break
		}
		switch {
		case optional(r):
		case r >= 0xff01 && r <= 0xff5e: // full-width ASCII, including the plus signs in C++
			folded = appendFolded(folded, string(r-0xfee0))
		default:
			folded = appendFolded(folded, string(r))
		}
	}
	start := len(b)
	for _, r := range composed(string(folded)) { // Folding leaves voiced half-width kana as two runes, so compose again.
		before := len(b)
		b = appendVariant(b, r)
		if len(b)-start > maxWordBytes {
			return b[:before]
		}
	}
	return b
}

// appendVariant appends the canonical form of r, which must already be folded.
func appendVariant(b []byte, r rune) []byte {
	switch {
	case r < 0x591:
	case optional(r):
		return b
	case digit(r) != 0:
		return append(b, digit(r))
	case r == 0x5da || r == 0x5dd || r == 0x5df || r == 0x5e3 || r == 0x5e5: // Hebrew final letters
		r++
	case r == 0x622 || r == 0x623 || r == 0x625 || r == 0x671: // alef
		r = 0x627
	case r == 0x626 || r == 0x649 || r == 0x6cc: // yeh
		r = 0x64a
	case r == 0x624: // waw
		r = 0x648
	case r == 0x629: // teh marbuta is typed as heh
		r = 0x647
	case r == 0x6a9: // kaf
		r = 0x643
	case r >= 0x30a1 && r <= 0x30f6: // katakana become hiragana
		r -= 0x60
	case r >= 0xac00 && r <= 0xd7a3: // Hangul is typed letter by letter, so a partial syllable must be a prefix of the term.
		n := r - 0xac00
		b = utf8.AppendRune(utf8.AppendRune(b, 0x1100+n/(21*28)), 0x1161+n/28%21)
		if n%28 == 0 {
			return b
		}
		r = 0x11a7 + n%28
	}
	return utf8.AppendRune(b, r)
}

// lowered normalizes word for the EarlyLanguages stemmers. It lower-cases it and keeps only Latin-1 accents,
// which cover those languages.
func lowered(word string) string {
	var letters []rune
	for _, r := range composed(word) {
		if len(letters) >= maxWordBytes {
			break
		}
		last := len(letters) - 1
		switch {
		case r >= 0xc0 && r <= 0xde:
			letters = append(letters, r+0x20)
		case r >= 0xdf && r <= 0xff:
			letters = append(letters, r)
		case r >= 0x300 && r <= 0x327 && last >= 0:
			letters[last] = accented(letters[last], r)
		default:
			letters = append(letters, []rune(string(appendPlain(nil, string(r))))...)
		}
	}
	return string(letters)
}

// accented composes base and accent into a Latin-1 letter, or returns base if there is no such letter.
func accented(base, accent rune) rune {
	var bases, letters string
	switch accent {
	case 0x300:
		bases, letters = "aeiou", "àèìòù"
	case 0x301:
		bases, letters = "aeiouy", "áéíóúý"
	case 0x302:
		bases, letters = "aeiou", "âêîôû"
	case 0x303:
		bases, letters = "ano", "ãñõ"
	case 0x308:
		bases, letters = "aeiouy", "äëïöüÿ"
	case 0x30a:
		bases, letters = "a", "å"
	case 0x327:
		bases, letters = "c", "ç"
	}
	if i := strings.IndexRune(bases, base); i >= 0 {
		return []rune(letters)[i]
	}
	return base
}

// connects reports whether gap, the text between two words, joins them into a compound such as "Spider-Man",
// "L'Aurel" or "AC/DC".
func connects(gap string) bool {
	r, n := utf8.DecodeRuneInString(gap)
	return n > 0 && n == len(gap) && strings.ContainsRune("-'./_&*`´·‐‑–‘’ʻʼ׳״־－＇．／\u200c", r)
}

// Unspaced reports whether word is in a script that version 2 indexes as bigrams.
func Unspaced(word string) bool {
	r, _ := utf8.DecodeRuneInString(word)
	return r >= utf8.RuneSelf && role(r) == ideograph
}

// HasDigit reports whether folded, a result of Analyzer.Fold, contains a digit.
func HasDigit(folded string) bool { return strings.ContainsAny(folded, "0123456789") }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
