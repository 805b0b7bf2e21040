package rank

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Factors holds the multipliers for an item's score. It is zero for a request without boosts or
// personalization. Members exchange it as JSON, so its field names must not change.
type Factors struct {
	Boost     float64             `json:"Boost,omitempty"` // 0 if the request has no boosts
	Satisfied selection.Satisfied `json:"Satisfied,omitempty"`
	Personal  float64             `json:"Personal,omitempty"` // 0 if the search is not personalized
	// Count is the number of days on which the user chose the item, if that is more than one. Personal reflects it.
	Count int `json:"Count,omitempty"`
	// Deferred means that the factors have not been applied to the score or order. They are applied after
	// this list is fused with others.
	Deferred bool `json:"Deferred,omitempty"`
}

// Product returns the product of all factors.
func (f Factors) Product() float64 { return cmp.Or(f.Boost, 1) * cmp.Or(f.Personal, 1) }

// Applied returns the factor that the score of the item includes.
func (f Factors) Applied() float64 {
	if f.Deferred {
		return 1
	}
	return f.Product()
}

// Compare orders items with equal scores: the higher factor comes first.
func (f Factors) Compare(o Factors) int {
	if f == o {
		return 0
	}
	return cmp.Compare(o.Applied(), f.Applied())
}

// Steering applies boosts and personalization by assigning Factors to each item. A nil Steering leaves
// rankings unchanged.
//
// A steered ranking is ordered by descending score times factors, then by descending factors, then by the
// original order. The products are floats or masses. They involve no addition, so IEEE 754 fully defines them
// and they are the same on every member.
type Steering struct {
	boosts *selection.Boosts
	taste  *Taste
}

// Steer returns the Steering for boosts and a taste. It is nil if both are.
func Steer(boosts *selection.Boosts, taste *Taste) *Steering {
	if boosts == nil && taste == nil {
		return nil
	}
	return &Steering{boosts: boosts, taste: taste}
}

// factorsOf returns the Factors for the given item number.
func (s *Steering) factorsOf(number uint32) (f Factors) {
	if s.boosts != nil {
		f.Boost, f.Satisfied = s.boosts.Of(number)
	}
	f.Personal, f.Count = s.taste.factorOf(number, f.Boost)
	return f
}

// highest returns the highest factors that any item can have.
func (s *Steering) highest() Factors {
	return Factors{Boost: s.boosts.Highest(), Personal: s.taste.highest()}
}

// Defer attaches factors to r's entries in place, without changing their scores or order, and returns r.
func (s *Steering) Defer(r Ranking) Ranking {
	if s == nil {
		return r
	}
	for i := range r.Entries {
		x := &r.Entries[i]
		x.Factors = s.factorsOf(x.Number)
		x.Factors.Deferred = true
	}
	return r
}

// multiplied applies factor to score. A negative cosine is divided instead, so that a factor above 1 never
// demotes an item.
func multiplied(score, factor float64) float64 {
	if score < 0 {
		return score / factor
	}
	return score * factor
}

// multipliedMass returns a mass times a positive factor, rounded down. A greater mass never gets a smaller product.
func multipliedMass(m entity.Mass, factor float64) entity.Mass {
	if m.Mant == 0 || factor == 1 {
		return m
	}

	fraction, exponent := math.Frexp(factor) // The fraction is at least a half, so the product loses at most one bit.
	high, low := bits.Mul64(m.Mant, uint64(int64(fraction*(1<<62)))<<2)
	if high>>63 == 0 {
		high = high<<1 | low>>63
		exponent--
	}
	return entity.Mass{Exp: m.Exp + int64(exponent), Mant: high}
}

// SteeredMass returns x's mass times its factors, which is its sort key in a popularity feed.
func (x *Item) SteeredMass() entity.Mass { return multipliedMass(x.Mass, x.Factors.Applied()) }

// boostedList is a ranking of which only the top items can be computed, such as a vector search.
type boostedList struct {
	selected *selection.Selection
	// of returns the unboosted top entries for a subset of the selected items.
	of func(*selection.Selection) (Ranking, error)
}

// first returns the top limit entries after boosting. plain is the unboosted result for all selected items,
// and isCut reports whether it was truncated. No omitted item scores above plain's last entry, so only the
// boost combinations that could still make the top are searched separately.
func (l boostedList) first(boosts *selection.Boosts, plain []Entry, isCut bool, limit int) (best []Entry, err error) {
	if boosts == nil || len(plain) == 0 {
		return plain[:min(len(plain), limit)], nil
	}

	known := make(map[uint32]bool, len(plain))
	add := func(entries []Entry) {
		for _, x := range entries {
			if known[x.Number] {
				continue
			}
			known[x.Number] = true
			x.Factors.Boost, x.Factors.Satisfied = boosts.Of(x.Number)
			x.Score = multiplied(x.Score, x.Factors.Boost)
			best = append(best, x)
		}
		slices.SortFunc(best, compareSteered)
		best = best[:min(len(best), limit)]
	}
	mayPass := func(factor float64) bool {
		return len(best) < limit || multiplied(plain[len(plain)-1].Score, factor) >= best[limit-1].Score
	}

	add(plain)
	if !isCut || !mayPass(boosts.Highest()) {
		return best, nil
	}
	err = boosts.Divide(l.selected.Set(), func(part selection.Part) (bool, error) {
		if hasChance := mayPass(part.Highest); !hasChance || !part.Uniform {
			return hasChance, nil
		}
		own, err := l.of(l.selected.Part(part.Items))
		add(own.Entries)
		return false, err
	})
	return best, err
}

// compareSteered orders the entries of a boostedList. Only vector search entries have their ids set.
func compareSteered(a, b Entry) int {
	if a.Score != b.Score {
		return cmp.Compare(b.Score, a.Score)
	}
	return cmp.Or(a.Factors.Compare(b.Factors), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Number, b.Number))
}

// whole is first for a list that is computed to its full length.
func (l boostedList) whole(boosts *selection.Boosts, length int) ([]Entry, error) {
	plain, err := l.of(l.selected)
	if err != nil {
		return nil, err
	}
	return l.first(boosts, plain.Entries, len(plain.Entries) >= length, length)
}
