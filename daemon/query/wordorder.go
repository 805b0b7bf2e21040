package query

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/text"
)

// maxTied is how many items with one score are ordered by the order of their words. The index has no positions, so they are read.
const maxTied = 200

// severalWords reports whether c has at least two words of the text.
func (s *search) severalWords(c candidate) bool { return s.sums.Get(c.number) >= 2*text.OneWord }

// tied reports whether only the order of their words can tell two candidates apart.
func (s *search) tied(a, b candidate) bool {
	return a.all == b.all && a.score == b.score && s.severalWords(a) && s.severalWords(b)
}

// unshown reports whether c was on no earlier page.
func (s *search) unshown(c candidate) bool {
	return s.r.Shown.Len() == 0 || !s.r.Shown.Has(s.table.ID(c.number))
}

// breakTies orders tied candidates by falling candidate.order, as far as that decides the first places. A shard also measures
// the candidates without a tie, because another shard may have one.
func (s *search) breakTies(candidates []candidate, places int) error {
	var m *orderMeter
	for from, to := 0, 0; from < min(places, len(candidates)); from = to {
		for to++; to < len(candidates) && s.tied(candidates[from], candidates[to]); {
			to++
		}
		group := candidates[from:min(to, from+maxTied)]
		if to <= s.r.Skip || !s.severalWords(group[0]) || len(group) == 1 && s.r.Common == nil {
			continue
		}
		if !slices.ContainsFunc(group, s.unshown) {
			continue
		}
		if m == nil {
			m = s.newOrderMeter()
		}
		// No later candidate can pass those whose order is perfect.
		for i, open := 0, places-from; i < len(group) && open > 0; i++ {
			doc, _, err := document(s.view, s.c.ID, s.table.ID(group[i].number))
			if err != nil {
				return err
			}
			group[i].order = m.measure(doc.Attrs)
			if int(group[i].order) == 2*(len(s.words)-1) {
				open--
			}
		}
		slices.SortStableFunc(group, func(a, b candidate) int { return cmp.Compare(b.order, a.order) })
	}
	return nil
}

// orderMeter compares the order of the words in items with that in the text of a search.
type orderMeter struct {
	*search
	places map[string]uint64 // by term, a bit for each word of the text that it matches
	// seconds has, for the first letter of each term, a bit for its second letter. Words that begin otherwise are not stemmed,
	// which would be most of the cost.
	seconds [256]uint32
	scratch []analysed
}

func (s *search) newOrderMeter() *orderMeter {
	m := &orderMeter{search: s, places: map[string]uint64{}}
	for i, w := range s.words {
		m.expect(strings.ToLower(w.word))
		for _, match := range w.terms {
			terms := match.term
			if form, ok := text.ParseForm([]byte(terms)); ok {
				terms = s.analyzer.Term(string(form.Text))
			}
			for term := range strings.FieldsSeq(terms) {
				m.places[term] |= 1 << i
				m.expect(term)
			}
		}
	}
	return m
}

// secondBit returns the bit of the second letter of a word; all bits if that is no ASCII character.
func secondBit(word string) uint32 {
	if len(word) < 2 || word[1] >= utf8.RuneSelf {
		return math.MaxUint32
	}
	return 1 << (word[1] % 32)
}

func (m *orderMeter) expect(term string) { m.seconds[term[0]] |= secondBit(term) }

// placesOf returns a bit for each word of the text that a word of an item matches.
func (m *orderMeter) placesOf(word string) (set uint64) {
	if c := word[0] | 0x20; c >= 'a' && c <= 'z' && m.seconds[c]&secondBit(word) == 0 {
		return 0
	}
	m.scratch = m.appendWords(m.scratch[:0], word)
	for _, w := range m.scratch {
		set |= m.places[w.term] | m.places[w.variant]
	}
	return set
}

// measure gives an item a point for each word that follows its predecessor in one text, and another one if it does so directly.
func (m *orderMeter) measure(attrs []byte) uint8 {
	var later, next uint64
	for value := range m.c.Texts(attrs) {
		var seen, last uint64
		for start, end := range text.Places(value) {
			here := m.placesOf(value[start:end])
			later, next = later|here&(seen<<1), next|here&(last<<1)
			seen, last = seen|here, here
		}
	}
	return uint8(bits.OnesCount64(later) + bits.OnesCount64(next))
}
