package rank

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// maxTied is how many items with one score are ordered by the order of their words. The index has no positions, so they are read.
const maxTied = 200

// tied reports whether only the order of their words can tell two candidates apart.
func (r *relevance) tied(a, b candidate) bool {
	return a.leads == b.leads && a.score == b.score && r.found.Several.Has(a.number) && r.found.Several.Has(b.number)
}

// breakTies orders tied candidates by falling candidate.order, as far as that decides the window. A shard also measures the candidates
// without a tie, because another shard may have one.
func (r *relevance) breakTies(candidates []candidate, w Window) error {
	unshown := func(c candidate) bool { return w.Shown.Len() == 0 || !w.Shown.Has(r.index.Columns.ID(c.number)) }

	var meter *orderMeter
	for from, to := 0, 0; from < min(w.Places, len(candidates)); from = to {
		to++
		for to < len(candidates) && r.tied(candidates[from], candidates[to]) {
			to++
		}
		group := candidates[from:min(to, from+maxTied)]
		hasRival := len(group) > 1 || r.index.Shards != nil
		if to <= w.Skip || !hasRival || !r.found.Several.Has(group[0].number) || !slices.ContainsFunc(group, unshown) {
			continue
		}

		if meter == nil {
			meter = newOrderMeter(r.index.Schema, r.index.Analyzer(), r.query)
		}
		if err := r.orderGroup(group, w.Places-from, meter); err != nil {
			return err
		}
	}
	return nil
}

// orderGroup sorts tied candidates, of which only so many places matter.
func (r *relevance) orderGroup(group []candidate, places int, meter *orderMeter) error {
	// No later candidate can pass those whose order is perfect.
	perfect := 2 * (len(r.words) - 1)
	for i := 0; i < len(group) && places > 0; i++ {
		attrs, err := r.index.Attrs(group[i].number)
		if err != nil {
			return err
		}
		group[i].order = meter.measure(attrs)
		if int(group[i].order) == perfect {
			places--
		}
	}
	slices.SortStableFunc(group, func(a, b candidate) int { return cmp.Compare(b.order, a.order) })
	return nil
}

// orderMeter compares the order of the words in items with that in the text of a search.
type orderMeter struct {
	schema   *entity.Collection
	analyzer *text.Analyzer
	lexer    interpret.Lexer
	places   map[string]uint64 // by term, a bit for each word of the text that it matches
	// seconds has, for the first letter of each term, a bit for its second letter. Words that begin otherwise are not stemmed,
	// which would be most of the cost.
	seconds [256]uint32
	tokens  []interpret.Token // scratch
}

func newOrderMeter(schema *entity.Collection, analyzer *text.Analyzer, q *interpret.Query) *orderMeter {
	m := &orderMeter{schema: schema, analyzer: analyzer, lexer: interpret.NewLexer(schema, analyzer), places: map[string]uint64{}}
	for i, w := range q.Words {
		m.expect(strings.ToLower(w.Typed))
		m.places[w.Stem] |= 1 << i
		for _, match := range w.Matches {
			if match.Spelled || match.IsTitle() {
				continue
			}
			terms := match.Term.Term
			if written, isForm := match.Form(); isForm {
				terms = analyzer.Term(written)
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
	m.tokens = m.lexer.Append(m.tokens[:0], word)
	for _, t := range m.tokens {
		set |= m.places[t.Term] | m.places[t.Variant]
	}
	return set
}

// measure gives an item a point for each word that follows its predecessor in one text, and another one if it does so directly.
func (m *orderMeter) measure(attrs []byte) uint8 {
	var later, next uint64
	for value := range m.schema.Texts(attrs) {
		var seen, last uint64
		for start, end := range text.Places(value) {
			if m.analyzer.Omits(value, start, end) {
				continue
			}
			here := m.placesOf(value[start:end])
			later |= here & (seen << 1)
			next |= here & (last << 1)
			seen, last = seen|here, here
		}
	}
	return uint8(bits.OnesCount64(later) + bits.OnesCount64(next))
}
