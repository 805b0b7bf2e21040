package rank

import (
	"math"
	"math/bits"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// knownWords bounds the cache of an orderMeter.
const knownWords = 1024

// pairs is a set of adjacent query words. Bit i represents words i-1 and i.
type pairs uint64

// everyPair returns all pairs of a query with the given number of words, which must be at least 1.
func everyPair(words int) pairs { return pairs(uint64(math.MaxUint64)>>(64-words)) &^ 1 }

func (p pairs) count() int { return bits.OnesCount64(uint64(p)) }

// wordOrder records how closely an item matches each word pair. Each set is a superset of the next.
type wordOrder struct {
	later pairs // The second word comes after the first in the same string.
	next  pairs // The words are adjacent.
	typed pairs // Both are written as they were typed, and no punctuation ends a clause between them.
}

// perfect returns the best order that an item can have for p.
func (p pairs) perfect() wordOrder { return wordOrder{p, p, p} }

// measure reads an item and returns its wordOrder for the wanted pairs.
func (r *relevance) measure(number uint32, wanted pairs) (wordOrder, error) {
	attrs, err := r.index.Attrs(number)
	if err != nil {
		return wordOrder{}, err
	}
	if r.meter == nil {
		r.meter = newOrderMeter(r.index.Schema, r.index.Analyzer(), r.query)
	}
	return r.meter.measure(attrs, wanted), nil
}

// orderMeter compares the word order in items with the query's.
//
// Stemming every word of an item would dominate the cost, so it analyzes only the words whose first letters
// match a query term.
type orderMeter struct {
	schema   *entity.Collection
	analyzer *text.Analyzer
	lexer    interpret.Lexer
	// hasLinks reports that schema yields the links that the index leaves out. Finding all links of a text costs several times as much as
	// measuring it, so read looks for them only around the words that may match.
	hasLinks bool
	terms    map[string]termUse
	typed    []string // by query word; empty if it was corrected, so any match counts as typed
	leads    []lead
	// possessives has a bit for each query word that is followed by "'s".
	possessives uint64

	// seconds maps the first byte of each term, in either case, to the letterBit of its second byte. All bits
	// are set for non-ASCII first bytes.
	seconds [256]uint32
	thirds  [256]uint32 // see thirdsOf
	// initials holds the terms' non-ASCII first letters, and beginnings caches mayMatch by a word's first two
	// letters.
	initials   map[rune]bool
	beginnings map[string]bool

	known  map[string]wordUse // caches useOf
	found  wordOrder          // for the current item
	wanted pairs              // for the current item
	tokens []interpret.Token  // scratch

	// These callbacks escape to the heap, so they are created once instead of for each item.
	onText     func(string, entity.TextSource) bool
	onLongText func(stored []byte)
}

// termUse holds bitmaps of the query words that a term matches, and of the words for which it is the stem.
type termUse struct{ matches, own uint64 }

// wordUse holds bitmaps of the query words that an item's word matches, and of the ones it spells exactly as
// typed.
type wordUse struct {
	matches, typed uint64
	// joins holds the pairs that the word matches on its own, as "Bluetooth" matches "blue tooth".
	joins pairs
}

func newOrderMeter(schema *entity.Collection, analyzer *text.Analyzer, q *interpret.Query) *orderMeter {
	m := &orderMeter{schema: schema, analyzer: analyzer, lexer: interpret.NewLexer(schema, analyzer)}
	m.terms = map[string]termUse{}
	m.known = map[string]wordUse{}
	m.onText = m.readText
	m.onLongText = func(stored []byte) { m.readExcerpts(stored, m.wanted) }

	if schema.Analysis >= text.Version3 && !schema.Links {
		withLinks := *schema
		withLinks.Links = true
		m.schema = &withLinks
		m.hasLinks = true
	}
	for b := utf8.RuneSelf; b < len(m.seconds); b++ {
		m.seconds[b] = math.MaxUint32
	}
	if !analyzer.KeepsInitials() { // Any word may match.
		for initial := 'a'; initial <= 'z'; initial++ {
			m.expect(string(initial))
		}
	}

	m.typed = make([]string, len(q.Words))
	clues := make([]clue, len(q.Words))
	for i, w := range q.Words {
		if len(w.Matches) > 0 && w.Matches[0].Typos == 0 {
			m.typed[i] = w.Typed
		}

		if w.Possessive {
			m.possessives |= 1 << i
		}

		m.expect(strings.ToLower(w.Typed))
		clues[i] = clueOf(w.Typed, w.Stem)
		isCorrected := m.typed[i] == ""
		m.add(w.Stem, termUse{matches: 1 << i, own: 1 << i})
		for _, match := range w.Matches {
			if match.Spelled || match.IsTitle() {
				continue
			}
			terms := match.Term.Term
			if written, isForm := match.Form(); isForm {
				terms = analyzer.Term(written)
			}
			for term := range strings.FieldsSeq(terms) {
				m.add(term, termUse{matches: 1 << i})
				if isCorrected { // The likeliest correction comes first.
					clues[i] = clueOf(term, term)
					isCorrected = false
				}
			}
		}
	}
	m.leads = leadsOf(clues)
	return m
}

func (m *orderMeter) add(term string, use termUse) {
	known := m.terms[term]
	m.terms[term] = termUse{known.matches | use.matches, known.own | use.own}
	m.expect(term)
}

// letterBit returns the bit for a byte of a word, which is the same in either case.
func letterBit(b byte) uint32 { return 1 << (b % 32) }

// thirdsOf returns the letterBit of each third byte that a matching word may have after its first two. Several beginnings share one set.
func (m *orderMeter) thirdsOf(first, second byte) *uint32 { return &m.thirds[first%32*8+second%8] }

// expect adds the first letters of a lower-case word or term to the prefilter.
func (m *orderMeter) expect(word string) {
	if word == "" {
		return
	}
	first := word[0]
	if first >= utf8.RuneSelf {
		if m.initials == nil {
			m.initials = map[rune]bool{}
		}
		initial, _ := utf8.DecodeRuneInString(word)
		m.initials[initial] = true
		return
	}

	// A stemmer may have changed the last letter of a term, as in "tri" for "try".
	seconds := uint32(math.MaxUint32)
	switch {
	case len(word) == 1 || word[1] >= utf8.RuneSelf:
		for second := range byte(8) {
			*m.thirdsOf(first, second) = math.MaxUint32
		}
	case len(word) <= 3 || word[2] >= utf8.RuneSelf:
		seconds = letterBit(word[1])
		*m.thirdsOf(first, word[1]) = math.MaxUint32
	default:
		seconds = letterBit(word[1])
		*m.thirdsOf(first, word[1]) |= letterBit(word[2])
	}

	m.seconds[first] |= seconds
	if first >= 'a' && first <= 'z' {
		m.seconds[first-'a'+'A'] |= seconds
	}
}

// measure returns the wordOrder of attrs for the wanted pairs.
func (m *orderMeter) measure(attrs []byte, wanted pairs) wordOrder {
	m.found = wordOrder{}
	m.wanted = wanted

	m.schema.TextsWithin(attrs, wholeBytes, m.onLongText)(m.onText)
	return wordOrder{m.found.later & wanted, m.found.next & wanted, m.found.typed & wanted}
}

// readText reads one of the current item's strings, and reports whether another could improve its order.
func (m *orderMeter) readText(value string, from entity.TextSource) bool {
	m.read(value, m.hasLinks && !from.Title, m.wanted)
	return m.found.typed&m.wanted != m.wanted
}

// read records the pairs that occur in value, stopping once all wanted pairs match perfectly.
func (m *orderMeter) read(value string, omitsLinks bool, wanted pairs) {
	// Bitmaps of query words: seen so far, matched by the previous word, and spelled exactly by the previous
	// word.
	var seen, last, lastTyped uint64
	lastEnd := 0

	for at := 0; m.found.typed&wanted != wanted; {
		from, to := m.nextField(value, at)
		if from == to {
			return
		}
		if last != 0 && hasWord(value[at:from]) {
			last = 0
			lastTyped = 0
		}

		field := value[from:to]
		if omitsLinks {
			field = text.WithoutLinks(field)
		}
		for start, end := range text.Places(field) {
			isPossessive := text.IsPossessive(field, start, end)
			if isPossessive { // "Potter's" is not how "Potter" was typed.
				lastTyped &= m.possessives
			}
			if isPossessive || m.analyzer.Omits(field, start, end) {
				lastEnd = from + end
				continue
			}

			here := m.useOf(field[start:end])
			m.found.later |= pairs(here.matches&(seen<<1)) | here.joins
			m.found.next |= pairs(here.matches&(last<<1)) | here.joins
			if both := here.typed & (lastTyped << 1); both != 0 && !endsClause(value[min(lastEnd, from+start):from+start]) {
				m.found.typed |= pairs(both)
			}

			seen |= here.matches
			last = here.matches
			lastTyped = here.typed
			lastEnd = from + end
		}
		at = to
	}
}

func hasWord(s string) bool {
	for range text.Places(s) {
		return true
	}
	return false
}

// endsClause reports whether the text between two words separates them, as in "in part. Time" but not in "node.js".
func endsClause(gap string) bool {
	return len(gap) > 1 && strings.ContainsAny(gap, ".,;:!?()|")
}

// spelledBy returns the subset of the matched query words that word spells exactly as typed. The last query
// word is compared as a prefix.
func (m *orderMeter) spelledBy(word string, matched uint64) (spelled uint64) {
	for ; matched != 0; matched &= matched - 1 {
		i := bits.TrailingZeros64(matched)
		typed := m.typed[i]
		written := word
		if i == len(m.typed)-1 {
			written = word[:min(len(word), len(typed))]
		}
		if typed == "" || strings.EqualFold(written, typed) {
			spelled |= 1 << i
		}
	}
	return spelled
}

// nextField returns the range of the next space-delimited field in s that may contain a match, or an empty
// range. start must be 0 or the offset of a space.
func (m *orderMeter) nextField(s string, start int) (from, to int) {
	for at := m.nextBigram(s, start); at < len(s); at = m.nextBigram(s, at+1) {
		if !m.mayBeginAt(s, at) {
			continue
		}

		from = start + strings.LastIndexByte(s[start:at], ' ') + 1
		to = len(s)
		if length := strings.IndexByte(s[at:], ' '); length >= 0 {
			to = at + length
		}
		return from, to
	}
	return 0, 0
}

// nextBigram returns the first offset in s, starting from at, whose two bytes pass m.seconds, or len(s).
func (m *orderMeter) nextBigram(s string, at int) int {
	// Few offsets pass, so test four of them with one branch.
	seconds := &m.seconds
	for ; at+5 <= len(s); at += 4 {
		b := s[at : at+5]
		front := seconds[b[0]]>>(b[1]%32) | seconds[b[1]]>>(b[2]%32)
		back := seconds[b[2]]>>(b[3]%32) | seconds[b[3]]>>(b[4]%32)
		if (front|back)&1 != 0 {
			break
		}
	}

	for at < len(s) && seconds[s[at]]&letterBit(byteAt(s, at+1)) == 0 {
		at++
	}
	return at
}

// mayBeginAt reports whether a matching word may begin at a byte of s that has passed m.seconds.
func (m *orderMeter) mayBeginAt(s string, at int) bool {
	first, second, third := s[at], byteAt(s, at+1), byteAt(s, at+2)
	if first|second|third >= utf8.RuneSelf {
		return true
	}
	isWithinWord := at > 0 && isLowerCase(first) && isLowerCase(s[at-1]|0x20)
	return !isWithinWord && *m.thirdsOf(first, second)&letterBit(third) != 0
}

// byteAt returns a byte of s, or a space beyond its end.
func byteAt(s string, at int) byte {
	if at >= len(s) {
		return ' '
	}
	return s[at]
}

func isLowerCase(b byte) bool { return b >= 'a' && b <= 'z' }

// useOf returns the query words that word matches.
func (m *orderMeter) useOf(word string) wordUse {
	if word[0] >= utf8.RuneSelf && !m.mayMatch(word) {
		return wordUse{}
	}
	here, isKnown := m.known[word]
	if isKnown {
		return here
	}

	m.tokens = m.lexer.Append(m.tokens[:0], word)
	for from, to := range m.analyzer.Pairs(word) {
		m.tokens = m.lexer.Append(m.tokens, word[from:to])
	}
	for _, t := range m.tokens {
		use := m.terms[t.Term]
		if t.Variant != t.Term {
			variant := m.terms[t.Variant]
			use = termUse{use.matches | variant.matches, use.own | variant.own}
		}

		// The word "car" matches both words of "car ca", and is only the first one.
		here.joins |= pairs(use.matches & ((here.matches | use.matches&^use.own) << 1))
		here.matches |= use.matches
	}

	here.typed = m.spelledBy(word, here.matches)
	if len(m.known) < knownWords {
		m.known[strings.Clone(word)] = here
	}
	return here
}

// arabicArticle is optional, so a word that begins with it may have a term with any initial.
const arabicArticle = "ال"

// mayMatch reports whether word, which starts with a non-ASCII letter, has the same initial as a query term.
func (m *orderMeter) mayMatch(word string) bool {
	// The second character may be an accent of the first one.
	_, first := utf8.DecodeRuneInString(word)
	_, second := utf8.DecodeRuneInString(word[first:])
	beginning := word[:first+second]
	if may, known := m.beginnings[beginning]; known {
		return may
	}

	plain := m.analyzer.Fold(beginning)
	initial, _ := utf8.DecodeRuneInString(plain)
	may := strings.HasPrefix(arabicArticle, plain) || m.initials[initial] || initial < utf8.RuneSelf && m.seconds[initial] != 0
	if m.beginnings == nil {
		m.beginnings = map[string]bool{}
	}
	m.beginnings[strings.Clone(beginning)] = may
	return may
}
