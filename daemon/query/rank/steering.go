package rank

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Factors are what multiplies the score of an item. The zero Factors belong to a request that is not steered. Members exchange them as
// JSON, so the names of their fields never change.
type Factors struct {
	Boost     float64             `json:"Boost,omitempty"` // 0: the request has no boosts
	Satisfied selection.Satisfied `json:"Satisfied,omitempty"`
	Personal  float64             `json:"Personal,omitempty"` // 0: the search is not personal
	// Deferred reports that the factors have changed neither the score nor the order. They are for a list that is fused from this one.
	Deferred bool `json:"Deferred,omitempty"`
}

// Product returns all factors together.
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

// Steering gives each item its Factors. A nil Steering gives none, and an order then takes its usual way.
//
// A steered order is by the falling product of score and factors, then by the falling factors, and then as without them. Products are
// floats or masses. They involve no sum, so IEEE 754 defines them, and they are the same on every member.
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

// factorsOf returns those of an item with a number.
func (s *Steering) factorsOf(number uint32) (f Factors) {
	if s.boosts != nil {
		f.Boost, f.Satisfied = s.boosts.Of(number)
	}
	f.Personal = s.taste.factorOf(number)
	return f
}

// highest returns the factors of the best item that there can be.
func (s *Steering) highest() Factors {
	return Factors{Boost: s.boosts.Highest(), Personal: s.taste.ceiling(maxVotes)}
}

// Defer returns a ranking whose entries have their factors, and keep their scores and their order. It changes the entries.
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

// multiplied returns a score with a factor. A negative cosine is divided, so that a factor above 1 never lowers an item.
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

// SteeredMass returns the mass of an item times its factors. It determines an order by signals.
func (x *Item) SteeredMass() entity.Mass { return multipliedMass(x.Mass, x.Factors.Applied()) }

// boostedList is a list of which only the first items can be computed, such as that by vector.
type boostedList struct {
	selected *selection.Selection
	// of returns the first entries of the list for some of the selected items, without factors.
	of func(*selection.Selection) (Ranking, error)
}

// first returns the first entries of a list with the boosts, at most limit. plain is its result for all selected items, and isCut says
// that further items follow. None of those scores above the last one, so only the classes that could still pass get a list of their own.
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

// compareSteered orders the entries of a boostedList. Those by vector have their ids, and the others have none.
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
