package list

import (
	"sync"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// United is the union of several lists, in which each item gets the highest score that any of them would give
// it.
//
// An item's weights have at most two lengths: its title's and its whole text's. Which scores higher depends
// on statistics that change with every write, so United keeps the best weight for each length, unless one
// dominates the other.
type United struct {
	frequent List // all items, each with its highest frequency
	short    List // the items that also have a weight with a shorter length
}

// Clauses returns u as a Word that is scored with the given table.
func (u United) Clauses(scores *[256]uint32) Word {
	word := Word{{List: u.frequent, Scores: scores}}
	if u.short.Len() > 0 {
		word = append(word, Clause{List: u.short, Scores: scores, AddsNoItem: true})
	}
	return word
}

// Bytes returns the approximate memory used by u.
func (u United) Bytes() int { return u.frequent.Bytes() + u.short.Bytes() }

// byFrequency and byLength are score tables that prefer higher frequencies and shorter lengths respectively.
// The weight can be recovered from a score's lowest byte.
var byFrequency, byLength = func() (byFrequency, byLength [256]uint32) {
	const lengthBits, longest = 5, 31
	for w := range uint32(len(byLength)) {
		frequency, shortness := w>>lengthBits, longest-w&longest
		byFrequency[w] = 1<<16 | frequency<<13 | shortness<<8 | w
		byLength[w] = 1<<16 | shortness<<11 | frequency<<8 | w
	}
	return byFrequency, byLength
}()

// idleSets pools scratch memory for Union.
var idleSets = sync.Pool{New: func() any { return new(text.Set) }}

// Union returns the union of lists.
func Union(lists []List) (u United) {
	frequent, short, last := make(Word, len(lists)), make(Word, len(lists)), uint32(0)
	for i, l := range lists {
		frequent[i], short[i] = Clause{List: l, Scores: &byFrequency}, Clause{List: l, Scores: &byLength}
		last = max(last, l.bound())
	}

	items := idleSets.Get().(*text.Set)
	defer idleSets.Put(items)
	*items = append((*items)[:0], make(text.Set, last/64+1)...)
	frequent.AddTo(*items)

	// Each cell holds the sum of the two scores as well as the second one, so both can be recovered in a
	// single pass.
	s := addUp([]Word{frequent, short}, *items)
	defer s.release()
	weights := func(c cell) (frequent, short text.Weight) {
		return text.Weight(c.sum - c.latest), text.Weight(c.latest)
	}

	// Build fails only if the callback does.
	u.frequent, _ = Build(func(d *text.Decoded) error {
		d.Numbers = append(d.Numbers, s.numbers...)
		for _, c := range s.cells {
			w, _ := weights(c)
			d.Weights = append(d.Weights, w)
		}
		return nil
	})
	u.short, _ = Build(func(d *text.Decoded) error {
		for at, c := range s.cells {
			if frequent, short := weights(c); frequent != short {
				d.Add(s.numbers[at], short)
			}
		}
		return nil
	})
	return u
}
