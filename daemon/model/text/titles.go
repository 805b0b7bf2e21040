package text

import (
	"strconv"
	"unicode/utf8"
)

// This file defines the terms that record an item's exact title and spellings. It is part of analyzer version
// 3, and must not change.

// spellingMark prefixes the exact-spelling term for a word in a name when the word is its own stem and so has
// no Form. No other analyzer term starts with it.
const spellingMark = '!'

// hash64 is an FNV-1a hash.
type hash64 uint64

const emptyHash hash64 = 14695981039346656037

func (h hash64) with(b byte) hash64 { return (h ^ hash64(b)) * 1099511628211 }

// Title is the indexed representation of a whole title. It is zero for a string without words.
type Title struct {
	// Key is a hash of the title's letters and digits. It ignores case, accents, spaces and punctuation,
	// except that a separator between two digits is significant.
	Key string
	// Writing is stored as the posting's weight. It distinguishes titles with the same Key but different
	// accents or punctuation, with a 1 in 128 chance of a collision.
	Writing Weight
}

// hyphenBit is set in Title.Writing if a word starts with a hyphen, as in "Tee -XL".
const hyphenBit Weight = 1 << 7

// Hyphenates reports whether the title with the given Title.Writing contains a word that starts with a
// hyphen.
func Hyphenates(writing Weight) bool { return writing&hyphenBit != 0 }

// AppendTitleTerm appends the index term for a Title.Key.
func AppendTitleTerm(b []byte, key string) []byte { return append(append(b, kindTitle), key...) }

// TitleOf returns the Title for s, which must already be stripped of markup.
func TitleOf(s string) (t Title) {
	letters, writing := emptyHash, emptyHash
	var plain []byte
	var last byte
	end := 0
	for word := range tokens(s) {
		plain = appendPlain(plain[:0], s[word.start:word.end])
		if len(plain) == 0 {
			continue
		}
		if isDigit(last) && isDigit(plain[0]) { // 2.5 is not 25.
			letters = letters.with(' ')
		}
		for _, b := range plain {
			letters = letters.with(b)
		}

		gap := s[end:word.start]
		if n := len(gap); n > 0 && gap[n-1] == '-' && (word.start == 1 || n > 1 && gap[n-2] == ' ') {
			t.Writing = hyphenBit
		}
		writing = withSigns(writing, gap).with(accentsOf(s[word.start:word.end]))
		last, end = plain[len(plain)-1], word.end
	}
	if end == 0 {
		return Title{}
	}

	const base = 36
	t.Key = strconv.FormatUint(uint64(letters), base)
	t.Writing |= Weight(withSigns(writing, s[end:]) % 127)
	return t
}

// withSigns adds the punctuation in gap to h. It skips spaces and typographic punctuation that few people
// type, and treats a curly apostrophe as a straight one.
func withSigns(h hash64, gap string) hash64 {
	for _, r := range gap {
		switch {
		case r == '’':
			h = h.with('\'')
		case r > ' ' && r < utf8.RuneSelf:
			h = h.with(byte(r))
		}
	}
	return h
}

// unaccented is the Form kind for a word without accents.
const unaccented = 'w'

// accentsOf hashes the positions of word's accented Latin letters into a capital letter. It returns
// unaccented if there are none.
func accentsOf(word string) byte {
	if isASCII(word) {
		return unaccented
	}

	places, letters, afterLatin := 0, 0, false
	var folded [4 * utf8.UTFMax]byte
	for _, r := range word {
		plain := appendFolded(folded[:0], string(r))
		isCombining := r >= 0x300 && r < 0x370
		if !isCombining {
			letters++
			afterLatin = len(plain) > 0 && plain[0] < utf8.RuneSelf
		}
		if r >= utf8.RuneSelf && r < 0x2000 && afterLatin && !optional(r) {
			places |= 1 << (letters % 24)
		}
	}
	if places == 0 {
		return unaccented
	}
	return 'A' + byte(places%23) // The first eleven powers of two are distinct modulo 23, so single accents rarely collide.
}

// Spelling returns the term for word's exact spelling, ignoring case, or "" if there is none. If the word is
// its own stem, the term is indexed only for names, because it would otherwise double the size of the index.
func (a *Analyzer) Spelling(word string) string {
	if a.version < Version3 || Unspaced(word) {
		return ""
	}
	term, _ := Word(a.appendSpelling(nil, word, appendPlain(nil, word), true))
	return string(term)
}

// appendSpelling appends the index term for word's exact spelling, if it has one. plain is the folded word.
func (a *Analyzer) appendSpelling(b []byte, word string, plain []byte, inName bool) []byte {
	kind := byte(unaccented)
	if a.version >= Version3 {
		kind = accentsOf(word)
	}

	covered, stem := 0, a.stemmed(word)
	for covered < min(len(stem), len(plain)) && stem[covered] == plain[covered] {
		covered++
	}
	if covered < len(plain) {
		return Form{Text: plain, Covered: covered}.appendTerm(b, kind)
	}
	if !inName || len(plain) == 0 || HasDigit(string(plain)) { // A word with digits has no other spellings.
		return b
	}
	return append(append(append(b, kindWord, spellingMark), plain...), kind)
}

// SpelledWord returns the folded word from a result of Spelling that is not a Form.
func SpelledWord(term string) (word string, ok bool) {
	if len(term) < 3 || term[0] != spellingMark {
		return "", false
	}
	return term[1 : len(term)-1], true
}

// IsSpelling reports whether the index term is a result of Spelling that is not a Form.
func IsSpelling(term []byte) bool {
	return len(term) > 1 && term[0] == kindWord && term[1] == spellingMark
}

// IsStem reports whether the index term is an ordinary word term, rather than a Form or an exact spelling.
func IsStem(term []byte) bool {
	return len(term) > 1 && term[0] == kindWord && term[1] != formMark && term[1] != spellingMark
}

// IsPossessive reports whether s[start:end] is a possessive "s", as in "women's". It is false after a single
// letter, which could be the start of "O'Sullivan".
func IsPossessive(s string, start, end int) bool {
	if end-start != 1 || s[start]|0x20 != 's' {
		return false
	}
	apostrophe, size := utf8.DecodeLastRuneInString(s[:start])
	if apostrophe != '\'' && apostrophe != '’' && apostrophe != 'ʼ' && apostrophe != '´' && apostrophe != '`' {
		return false
	}

	owner := s[:start-size]
	for range 2 {
		_, size := utf8.DecodeLastRuneInString(owner)
		if size == 0 {
			return false
		}
		if kind, _ := roleAt(owner[len(owner)-size:]); kind != letter && kind != mark {
			return false
		}
		owner = owner[:len(owner)-size]
	}
	return true
}
