package rules

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Effect is what the rules that apply to a request do together. All of its lists are in order of precedence.
type Effect struct {
	Names  []string
	Pins   []Pin // each item at most once, and none that is hidden
	Hidden []string
	Boosts []Boost
	// IsTruncated reports that the rules have more than api.MaxPins pins.
	IsTruncated bool
}

// Pin is a pin with the name of its rule.
type Pin struct {
	api.Pin
	Rule string
}

// Apply returns the effect of s on r. Hiding an item takes precedence over pinning it, and an item that several rules pin gets
// its position from the first.
func (s *Set) Apply(r Request) (e Effect) {
	if s == nil {
		return e
	}
	matching := s.matching(r)
	if len(matching) == 0 {
		return e
	}

	isDecided := map[string]bool{} // by item id
	for _, x := range matching {
		e.Names = append(e.Names, x.name)
		e.Boosts = append(e.Boosts, x.boosts...)
		for _, id := range x.Hide {
			if !isDecided[id] {
				isDecided[id] = true
				e.Hidden = append(e.Hidden, id)
			}
		}
	}

	for _, x := range matching {
		for _, pin := range slices.SortedFunc(slices.Values(x.Pin), func(a, b api.Pin) int { return cmp.Compare(a.Position, b.Position) }) {
			if !isDecided[pin.ID] {
				isDecided[pin.ID] = true
				e.Pins = append(e.Pins, Pin{Pin: pin, Rule: x.name})
			}
		}
	}
	if len(e.Pins) > api.MaxPins {
		e.Pins = e.Pins[:api.MaxPins]
		e.IsTruncated = true
	}
	return e
}

// Positions returns a distinct position for each of the wanted ones, which are in order of precedence. The first pin that wants a
// position gets it. The others then get the next free positions, so they never displace a pin that has no conflict.
func Positions(wanted []int) []int {
	given := make([]int, len(wanted))
	isTaken := map[int]bool{}
	for i, position := range wanted {
		if !isTaken[position] {
			isTaken[position] = true
			given[i] = position
		}
	}

	for i, position := range wanted {
		if given[i] != 0 {
			continue
		}
		for isTaken[position] {
			position++
		}
		isTaken[position] = true
		given[i] = position
	}
	return given
}
