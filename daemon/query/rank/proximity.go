package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// This file raises the items that have the words of a search in its order, and most of all those that have them next to each other. The
// index has no positions, so only the contenders are raised, and a contender is read only if that may change the page.

const (
	// gainUnit is a gain of the whole score.
	gainUnit = 1 << 16
	// phraseGain is that of an item that has the whole text as a phrase.
	phraseGain = 2 * gainUnit
	// smallGain replaces it if only one word is not small. A description with "the kettle" must not pass the title "Steel Kettle".
	smallGain = gainUnit / 4

	// spareReads is how many items beyond its window a shard reads without the cutoff of all shards. If it needs more, most of them are
	// probably no contenders, and another round is cheaper.
	spareReads = 24
)

// proximity raises the contenders of one search.
type proximity struct {
	*relevance
	every      pairs
	gain       uint64      // for all points
	hasSmall   bool        // An item with all words may lack some.
	identified []list.List // the items whose title, id or SKU was typed
}

func newProximity(r *relevance) (*proximity, error) {
	p := &proximity{relevance: r, every: everyPair(len(r.words)), gain: phraseGain}
	counting := 0
	for _, w := range r.query.Words {
		if !w.Small {
			counting++
		}
		if err := p.addIdentified(w.Matches); err != nil {
			return nil, err
		}
	}

	p.hasSmall = counting < len(r.words)
	if counting == 1 {
		p.gain = smallGain
	}
	return p, nil
}

func (p *proximity) addIdentified(matches []interpret.Match) error {
	for i := range matches {
		if m := &matches[i]; m.IsIdentifier() {
			items, err := m.Postings(p.index)
			if err != nil {
				return err
			}
			p.identified = append(p.identified, items)
		}
	}
	return nil
}

// points gives a pair 1 point if its words are in order, 4 if they are next to each other, and 5 if they are also as typed.
func (o wordOrder) points() uint64 {
	return uint64(o.later.count() + 3*o.next.count() + o.typed.count())
}

// raise returns c with the score that an order gives it. A higher score stays higher, and each point adds something.
func (p *proximity) raise(c candidate, o wordOrder) candidate {
	// A part of the phrase counts far less than its share, the more so the longer the text is: items have some pairs of a sentence by chance.
	gain, points, most := p.gain, o.points(), p.every.perfect().points()
	for range len(p.words) + 1 {
		gain = gain * points / most
	}
	c.near = uint32(max(c.score*gain/gainUnit, points))
	c.score += uint64(c.near)
	return c
}

// pairsOf returns the pairs of which the index has both words for an item.
func (p *proximity) pairsOf(number uint32) pairs {
	if !p.found.Several.Has(number) {
		return 0
	}
	if !p.hasSmall && p.found.All.Has(number) {
		return p.every
	}

	var has pairs
	for i, word := range p.words {
		if word.Score(number) > 0 {
			has |= 1 << i
		}
	}
	return has & (has << 1)
}

// isIdentified reports whether the text is the title of an item, or has its id or SKU. Such an item gets all points, so that it stays
// before those that only mention the text.
func (p *proximity) isIdentified(number uint32) bool {
	return slices.ContainsFunc(p.identified, func(items list.List) bool {
		_, has := items.Find(number)
		return has
	})
}

// reorder raises the first candidates, which are so many contenders, as far as that decides the first places. It reports false if that
// would take more than so many reads. Errors: those of the store.
func (p *proximity) reorder(best []candidate, contenders, places, reads int) (done bool, err error) {
	for i := range contenders {
		c := best[i]
		mayEnter := func(o wordOrder) bool { return i < places || p.raise(c, o).compare(best[places-1]) < 0 }
		found := p.every.perfect()
		if !mayEnter(found) {
			break
		}

		if !p.isIdentified(c.number) {
			possible := p.pairsOf(c.number)
			if possible == 0 || !mayEnter(possible.perfect()) {
				continue
			}
			if reads == 0 {
				return false, nil
			}
			reads--
			found, err = p.measure(c.number, possible)
			if err != nil {
				return false, err
			}
		}

		raised := p.raise(c, found)
		to, _ := slices.BinarySearchFunc(best[:i], raised, candidate.compare)
		copy(best[to+1:], best[to:i])
		best[to] = raised
	}
	return true, nil
}

// withProximity returns the first candidates of a window, and maybe further ones. front is nil unless a shard has yet to learn the cutoff.
// Errors: those of the store.
func (r *relevance) withProximity(scores Scores, w Window) (best []candidate, front *Front, _ error) {
	byText := r.bestByText(textPlaces(w), scores.first)
	best, standings, contenders := r.withContenders(byText, w)
	reads := maxContenders
	if r.index.Shards != nil && w.Cutoff == nil && len(standings) > 0 {
		front = &Front{Standings: standings}
		reads = w.Places + spareReads
	}
	if !r.anyIsOnPage(best[:contenders], w) {
		return best, front, nil
	}

	p, err := newProximity(r)
	if err != nil {
		return nil, nil, err
	}
	done, err := p.reorder(best, contenders, w.Places, reads)
	if err != nil {
		return nil, nil, err
	}

	if !done {
		front.Undecided = true
		return nil, front, nil
	}
	if front != nil {
		front.LowestRaised = lowestRaised(best[:min(len(best), w.Places)])
	}
	return best, front, nil
}

// anyIsOnPage reports whether any of the first candidates follows those that are skipped or were shown. Otherwise their order is of no use.
func (r *relevance) anyIsOnPage(first []candidate, w Window) bool {
	skip := w.Skip
	for _, c := range first {
		if w.Shown.Len() > 0 && w.Shown.Has(r.index.Columns.ID(c.number)) {
			continue
		}
		if skip == 0 {
			return true
		}
		skip--
	}
	return false
}

// raisedContenders returns all contenders that the order of their words raises, by their numbers. The rest is as for withProximity.
func (r *relevance) raisedContenders(cutoff *Standing) (map[uint32]candidate, *Front, error) {
	best, front, err := r.withProximity(Scores{}, Window{Places: maxContenders, Cutoff: cutoff})
	raised := map[uint32]candidate{}
	for _, c := range best {
		if c.near > 0 {
			raised[c.number] = c
		}
	}
	return raised, front, err
}
