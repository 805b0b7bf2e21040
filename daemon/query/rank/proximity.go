package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// This file implements phrase proximity. It boosts items that contain the query words in order, especially if
// they are adjacent. The index stores no positions, so only the contenders are boosted, and a contender is
// read only if that could change the page.

const (
	// gainUnit is the fixed-point representation of a 100% bonus.
	gainUnit = 1 << 16
	// phraseGain is the proximity bonus for an exact phrase match.
	phraseGain = 2 * gainUnit
	// smallGain replaces phraseGain if all words but one are stop words. A description with "the kettle" must
	// not outrank the title "Steel Kettle".
	smallGain = gainUnit / 4

	// spareReads is the number of items beyond its window that a shard reads without the global cutoff. If it
	// needs more, most are probably not contenders, and another round is cheaper.
	spareReads = 24
)

// proximity applies the proximity bonus to the contenders of one search.
type proximity struct {
	*relevance
	every      pairs
	gain       uint64      // bonus for a perfect match
	hasSmall   bool        // A full match may still lack stop words.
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

// raise returns c with the proximity bonus for o added. The result increases with both the score and the
// points.
func (p *proximity) raise(c candidate, o wordOrder) candidate {
	// A partial phrase gets much less than a proportional bonus, especially in a long query, because some
	// word pairs occur by chance.
	gain, points, most := p.gain, o.points(), p.every.perfect().points()
	for range len(p.words) + 1 {
		gain = gain * points / most
	}
	c.near = uint32(max(c.score*gain/gainUnit, points))
	c.score += uint64(c.near)
	return c
}

// pairsOf returns the word pairs for which the item contains both words, according to the index.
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

// isIdentified reports whether the query is the item's title or contains its id or SKU. Such an item gets the
// full bonus, so that it stays ahead of items that merely mention the query.
func (p *proximity) isIdentified(number uint32) bool {
	return slices.ContainsFunc(p.identified, func(items list.List) bool {
		_, has := items.Find(number)
		return has
	})
}

// reorder adds the proximity bonus to best[:contenders] and re-sorts them in place, stopping once
// best[:places] can no longer change.
//
// Each bonus may cost an item read. If more than reads are needed, reorder gives up and returns false.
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

// withProximity returns at least the top candidates for w, with the proximity bonus applied. front is nil
// except on a shard that has not been given the cutoff.
func (r *relevance) withProximity(scores Scores, w Window) (best []candidate, front *Front, _ error) {
	// No bonus lifts a partial match above the top tier. A shard still reports their standings, unless the
	// query is too short for them to contain a word pair.
	byText := r.bestLeading(textPlaces(w))
	reportsPartialMatches := r.index.Shards != nil && len(r.words) > 2
	if len(byText) < w.Places || reportsPartialMatches {
		byText = r.withPartialMatches(byText, textPlaces(w), scores.first)
	}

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

// anyIsOnPage reports whether any of first remains after dropping skipped and already shown items. If not,
// their order does not matter.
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

// raisedContenders is like withProximity, but returns all contenders that get a bonus, keyed by item number.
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
