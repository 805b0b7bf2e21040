package text

import "bytes"

// Document collects the terms of one item. The zero Document is empty.
type Document struct {
	occurrences []occurrence
	texts       []byte // of the terms
	length      uint64 // sum of the counts
	sorter      sorter
}

// occurrence is a term at one place in an item.
type occurrence struct {
	start, end uint32 // in Document.texts
	count      uint32 // 0: it is a value
}

// AddText adds the words of s, which is valid UTF-8. Each word counts weight times, at least once.
func (d *Document) AddText(a *Analyzer, s string, weight int) {
	if a.version >= Version2 {
		d.addText2(a, s, weight)
		return
	}
	for _, term := range a.terms(s) {
		d.add(AppendWordTerm(d.texts, term), weight)
	}
}

// AddValue adds that an attribute has, or contains, a value. See AppendValueTerm.
func (d *Document) AddValue(attribute, value []byte) {
	d.add(AppendValueTerm(d.texts, attribute, value), 0)
}

// add adds the term by which texts is longer than d.texts.
func (d *Document) add(texts []byte, count int) {
	d.occurrences = append(d.occurrences, occurrence{uint32(len(d.texts)), uint32(len(texts)), uint32(count)})
	d.texts, d.length = texts, d.length+uint64(count)
}

func (d *Document) term(place uint64) []byte {
	o := &d.occurrences[place]
	return d.texts[o.start:o.end]
}

// Encode returns ItemTerm and the terms that were added, ascending and each once. d is empty then.
//
//	term | length uvarint | text | weight u8 |
func (d *Document) Encode() []byte {
	b := appendTerm(make([]byte, 0, len(d.texts)+2*len(d.occurrences)+3), ItemTerm(), MakeWeight(1, d.length))
	for rest := d.sorter.sort(len(d.occurrences), d.term); len(rest) > 0; {
		term, count := d.term(rest[0]), uint64(d.occurrences[rest[0]].count)
		for rest = rest[1:]; len(rest) > 0 && bytes.Equal(d.term(rest[0]), term); rest = rest[1:] {
			count += uint64(d.occurrences[rest[0]].count)
		}
		var weight Weight
		if count > 0 {
			weight = MakeWeight(count, d.length)
		}
		b = appendTerm(b, term, weight)
	}
	d.occurrences, d.texts, d.length = d.occurrences[:0], d.texts[:0], 0
	return b
}
