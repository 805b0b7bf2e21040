package text

import "bytes"

// Document collects the terms of one item. The zero Document is empty.
type Document struct {
	occurrences []occurrence
	texts       []byte // of the terms
	length      uint64 // sum of the counts
	sorter      sorter

	titleLength uint64 // the part of length that titles have
	inName      bool   // The words that are being added are those of a name.
	names       int
}

const (
	// maxNames is how many names of an item have a Title in the index.
	maxNames = 8
	// titleStretch is how much longer a title counts than it is. Lengths are compared with their mean over whole items, beside which all
	// titles would otherwise be equally short. Where items have only titles, a power of two changes no score.
	titleStretch = 4
)

// occurrence is a term at one place in an item.
type occurrence struct {
	start, end uint32 // in Document.texts
	count      uint32 // 0: it is no word, and has this weight
	weight     Weight
	inTitle    bool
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

// AddTitle is AddName for a text that is known to be a title. Its words are scored by the length of the titles alone, so that a long
// description does not count against them. That is what BM25F does, within the one byte that a posting has.
func (d *Document) AddTitle(a *Analyzer, s string, weight int) {
	first, before := len(d.occurrences), d.length
	d.AddName(a, s, weight)
	for i := range d.occurrences[first:] {
		d.occurrences[first+i].inTitle = true
	}

	length := titleStretch * (d.length - before)
	d.length, d.titleLength = before+length, d.titleLength+length
}

// AddName is AddText for a text by which the item is called, in version 3. It also adds the Title, and the Spelling of each word.
func (d *Document) AddName(a *Analyzer, s string, weight int) {
	d.inName = true
	d.AddText(a, s, weight)
	d.inName = false

	if t := TitleOf(s); t.Key != "" && d.names < maxNames {
		d.names++
		d.add(AppendTitleTerm(d.texts, t.Key), 0)
		d.occurrences[len(d.occurrences)-1].weight = t.Writing
	}
}

// AddValue adds that an attribute has, or contains, a value. See AppendValueTerm.
func (d *Document) AddValue(attribute, value []byte) {
	d.add(AppendValueTerm(d.texts, attribute, value), 0)
}

// add adds the term by which texts is longer than d.texts.
func (d *Document) add(texts []byte, count int) {
	d.occurrences = append(d.occurrences, occurrence{start: uint32(len(d.texts)), end: uint32(len(texts)), count: uint32(count)})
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
		term, same := d.term(rest[0]), 1
		for same < len(rest) && bytes.Equal(d.term(rest[same]), term) {
			same++
		}
		b = appendTerm(b, term, d.weightOf(rest[:same]))
		rest = rest[same:]
	}
	d.occurrences, d.texts = d.occurrences[:0], d.texts[:0]
	d.length, d.titleLength, d.names = 0, 0, 0
	return b
}

// weightOf returns the weight of a term with these occurrences.
func (d *Document) weightOf(places []uint64) (weight Weight) {
	count, length := uint64(0), d.length
	for _, place := range places {
		o := &d.occurrences[place]
		count += uint64(o.count)
		weight = max(weight, o.weight)
		if o.inTitle {
			length = d.titleLength
		}
	}
	if count == 0 {
		return weight
	}
	return MakeWeight(count, length)
}
