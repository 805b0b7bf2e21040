package rank

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// ForUser returns the top limit selected items for a personalized feed, scored by collaborative filtering and
// popularity. most is the mass of the most popular item.
func ForUser(table *columns.Columns, selected *selection.Selection, affinity *Affinity, most entity.Mass, limit int) (Ranking, error) {
	top, err := first(table, selected, limit, personalOrder{table, affinity, most, nil})
	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Mass: x.mass, Score: float64(x.rating) / recommend.One, rating: x.rating}
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// ForUser is like the ForUser function, but applies s's boosts.
func (s *Steering) ForUser(table *columns.Columns, selected *selection.Selection, affinity *Affinity, most entity.Mass, limit int) (Ranking, error) {
	if s == nil {
		return ForUser(table, selected, affinity, most, limit)
	}

	top, err := s.first(table, selected, limit, personalOrder{table, affinity, most, s.boosts}, byRating)
	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Mass: x.mass, Score: x.score, Factors: x.factors, rating: x.rating}
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// personalOrder is the order of a personalized feed.
type personalOrder struct {
	table    *columns.Columns
	affinity *Affinity
	most     entity.Mass
	boosts   *selection.Boosts // may be nil
}

// popularity returns what an item's mass adds to its rating.
func (o personalOrder) popularity(m entity.Mass) uint64 {
	return m.Share(o.most) * (recommend.One / 100 * recommend.PopularityPercent) >> 32
}

// walk implements the threshold algorithm (R. Fagin et al., Optimal aggregation algorithms for middleware,
// 2003). It reads two lists in step: similar users' items, and all items by popularity. It stops when the sum
// of the next two scores cannot beat the last result, or at the end of the second list, which contains every
// item.
func (o personalOrder) walk(l *leaders, patience int) error {
	similar := o.affinity.liked
	if l.steered == nil { // A boosted feed takes many walks, and offers these items once beforehand.
		if err := o.offerExceptions(l); err != nil {
			return err
		}
	}

	examined := make(map[uint32]bool, 256)
	isNew := func(number uint32) bool {
		return !examined[number] && o.affinity.resembling[number] == nil && o.affinity.counts[number] == 0
	}
	next := 0 // index into similar
	for place := range o.table.Scores.Ranking {
		threshold, ended := o.popularity(place.Rank), next == similar.Len()
		var number uint32 // 0 is never a valid item number.
		if !ended {
			x := similar.At(next)
			threshold += o.affinity.lead + x.Score
			number = x.Number
			next++
		}
		if l.isFull() {
			winsTies := ended && l.last().precedesAllFrom(place)
			if l.last().rating > threshold || l.last().rating == threshold && winsTies {
				break
			}
		}

		var err error
		if number != 0 && isNew(number) {
			examined[number] = true
			err = o.examine(l, number, nil)
		}
		if !l.selected.Has(place.Number) {
			patience--
		} else if err == nil && isNew(place.Number) {
			examined[place.Number] = place.Number != 0
			err = o.examine(l, place.Number, place)
		}
		if err != nil {
			return err
		}
		if patience < 0 {
			return errImpatient
		}
	}
	return nil
}

// offerExceptions offers the items that walk's threshold does not cover: the user's repeated choices, and the content-based
// recommendations.
func (o personalOrder) offerExceptions(l *leaders) error {
	for number := range o.affinity.counts {
		if err := o.examine(l, number, nil); err != nil {
			return err
		}
	}

	for _, number := range o.affinity.resemblingOrder {
		if o.affinity.counts[number] > 0 {
			continue
		}
		if err := o.examine(l, number, nil); err != nil {
			return err
		}
	}
	return nil
}

func (o personalOrder) rate(l *leaders, members text.Set) error {
	for n := range members.All() {
		if err := o.examine(l, n, nil); err != nil {
			return err
		}
	}
	return nil
}

// ratingOf returns an item's rating, which its boosts then multiply.
func (o personalOrder) ratingOf(number uint32, mass entity.Mass) uint64 {
	isRepeated := o.affinity.counts[number] > 0
	var boost float64
	if isRepeated && o.boosts != nil {
		boost, _ = o.boosts.Of(number)
	}

	rating := o.affinity.similarity(number, boost)
	switch {
	case isRepeated:
		rating += o.popularity(mass)
	case o.affinity.resembling[number] == nil: // Otherwise a popular item with a faint resemblance would pass the closest ones.
		rating += o.affinity.disliked.Lower(number, o.popularity(mass))
	}
	return rating
}

// examine offers item number to l if it still exists. place is its popularity ranking entry, or nil if
// unknown.
func (o personalOrder) examine(l *leaders, number uint32, place *columns.Place) error {
	if l.selected.IsSeen(number) {
		return nil
	}

	x := rated{number: number}
	if place != nil {
		x.mass = o.table.Scores.MassAt(place)
	} else {
		x.mass = o.table.Scores.Mass(number)
	}
	x.rating = o.ratingOf(number, x.mass)
	if l.dismisses(x) || !l.selected.Has(number) { // Most items end here, before their ids are read.
		return nil
	}

	if place != nil {
		x.id = string(place.ID())
	} else {
		x.id = o.table.ID(number)
	}
	if x.id == "" {
		return nil
	}
	return l.offer(x)
}
