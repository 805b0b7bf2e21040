package query

import "github.com/tidaldb/tidal/daemon/query/columns"

// bestPersonal is bestByScore for a personal feed.
//
// It reads two lists in turn: the items of similar users, and all items by rank. It ends when the next items of both
// together cannot have the rating of the last one found (R. Fagin et al., Optimal aggregation algorithms for middleware,
// 2003), or with the second list, which has all items.
func (f *feed) bestPersonal(limit, patience int) (top []Ranked, err error) {
	p := f.personal
	examined := make(map[uint32]bool, 256)
	next := 0 // in p.ranking
	for place := range f.table.Ranking {
		bound, ended := p.popularity(place.Rank), next == p.ranking.Len()
		var similar uint32 // 0 is the number of no item
		if !ended {
			x := p.ranking.At(next)
			bound += x.Score
			similar = x.Number
			next++
		}
		if len(top) == limit && (top[0].rating > bound || ended && top[0].rating == bound && settled(top[0], place.Rank, place.ID())) {
			break
		}

		if similar != 0 && !examined[similar] {
			examined[similar] = true
			top, err = f.examine(top, limit, similar, nil)
		}
		if f.selects != nil && !f.selects(place.Number) {
			patience--
		} else if err == nil && !examined[place.Number] {
			examined[place.Number] = place.Number != 0
			top, err = f.examine(top, limit, place.Number, place)
		}
		if err != nil {
			return nil, err
		}
		if patience < 0 {
			return nil, errImpatient
		}
	}
	return top, nil
}

// examine adds the item with a number to the heap, if it still exists and belongs there. place is nil if it is not known.
func (f *feed) examine(top []Ranked, limit int, number uint32, place *columns.Place) ([]Ranked, error) {
	if f.seen[number] {
		return top, nil
	}
	found := Ranked{number: number}
	if place != nil {
		found.Mass = f.table.MassAt(place)
	} else {
		found.Mass = f.table.Mass(number)
	}
	found.rating = f.personal.rating(number, found.Mass)

	// No id is below the empty one, so most items are dismissed without reading theirs.
	if len(top) == limit && Precedence(found, top[0]) > 0 || f.selects != nil && !f.selects(number) {
		return top, nil
	}
	if place != nil {
		found.ID = string(place.ID())
	} else {
		found.ID = f.table.ID(number)
	}
	if found.ID == "" {
		return top, nil
	}
	return f.admit(top, limit, found)
}
