package rank

import (
	"cmp"
	"errors"
	"math"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// This file applies boosts exactly to popularity and personalized feeds. Their scans are unaware of factors.
// Instead they are given a bar: the lowest score in the top k, divided by the highest factor that a remaining
// item can have. If that lets too many items through, the items are partitioned by boost, which lowers the
// highest factor for one part and makes the other part small.

// scale identifies the score that the factors multiply.
type scale uint8

const (
	byMass   scale = iota
	byRating       // in a personalized feed
	byFactor       // All scores are 0.
)

// steeredItem is a rated item with its boosted score.
type steeredItem struct {
	rated
	factors Factors
	factor  float64     // their product
	score   float64     // with byRating
	product entity.Mass // with byMass
}

func (x *steeredItem) compare(y *steeredItem) int {
	if order := cmp.Or(cmp.Compare(y.score, x.score), y.product.Compare(x.product), cmp.Compare(y.factor, x.factor)); order != 0 {
		return order
	}
	return x.rated.compare(y.rated)
}

// steeredLeaders collects the top items of a boosted ranking across several scans.
type steeredLeaders struct {
	*Steering
	table *columns.Columns
	scale scale
	limit int

	top  []*steeredItem  // a heap once it is full
	kept map[string]bool // the ids that have ever been in top, because another walk may offer them again

	ceiling float64 // upper bound on the factors of the items being offered
	bar     rated   // No such item enters unless it precedes bar. It is valid once top is full.
	offers  int     // offers left before the scan is abandoned
}

// afterAllIDs sorts after any id, because those are UTF-8.
const afterAllIDs = "\xff"

func (l *steeredLeaders) isFull() bool { return len(l.top) == l.limit }

// expect adjusts the bar for items whose factors are at most ceiling.
func (l *steeredLeaders) expect(ceiling float64) {
	l.ceiling = ceiling
	if l.isFull() {
		l.bar = barOf(l.top[0], ceiling, l.scale)
	}
}

// barOf returns the unboosted rating that an item with a factor of at most ceiling must beat to displace
// last.
func barOf(last *steeredItem, ceiling float64, scale scale) rated {
	const belowRounding = 1 - 1.0/(1<<40)

	hasNoScore := last.score == 0 && last.product == entity.Mass{}
	switch {
	case last.factor == ceiling:
		return last.rated
	case hasNoScore && last.factor < ceiling:
		return rated{id: afterAllIDs}
	case hasNoScore && scale == byFactor:
		return rated{rating: math.MaxUint64, mass: entity.Mass{Exp: math.MaxInt64, Mant: math.MaxUint64}}
	case hasNoScore && scale == byMass: // Any mass is enough.
		return rated{}
	}

	ratio := last.factor / ceiling * belowRounding
	if scale == byMass {
		return rated{mass: multipliedMass(last.mass, ratio), id: afterAllIDs}
	}
	return rated{rating: uint64(max(min(float64(last.rating)*ratio, 1<<62), 1)), id: afterAllIDs}
}

// offer implements leaders.offer for an item that has passed the bar. It returns errImpatient when no offers
// are left.
func (l *steeredLeaders) offer(selected *selection.Selection, x rated) (err error) {
	l.offers--
	if l.offers < 0 {
		return errImpatient
	}

	item := steeredItem{rated: x}
	if x.number != 0 {
		item.factors = l.factorsOf(x.number)
	} else if l.boosts != nil {
		item.factors.Boost, item.factors.Satisfied, err = l.boosts.OfUnnumbered(x.id)
	}
	item.factor = item.factors.Product()
	switch l.scale {
	case byMass:
		item.product = multipliedMass(x.mass, item.factor)
	case byRating:
		item.score = float64(x.rating) / recommend.One * item.factor
	}
	if err != nil || l.isFull() && item.compare(l.top[0]) >= 0 || l.kept[x.id] {
		return err
	}

	admitted, err := selected.Admits(x.id, x.number)
	if admitted {
		l.kept[x.id] = true
		l.top = keep(l.top, new(item), l.limit, (*steeredItem).compare)
		l.expect(l.ceiling)
	}
	return err
}

// among returns a collector that feeds l and accepts at most the given number of offers.
func (l *steeredLeaders) among(selected *selection.Selection, ceiling float64, offers int) *leaders {
	l.offers = offers
	l.expect(ceiling)
	return &leaders{selected: selected, limit: l.limit, steered: l}
}

// try offers every selected item that could make the top k. If there are too many, it returns true to have
// them partitioned instead. uniform means that they cannot be partitioned further.
func (l *steeredLeaders) try(o order, selected *selection.Selection, ceiling float64, uniform bool) (divide bool, _ error) {
	// If a third of the items have the highest factor, a page takes three offers per result. The additional
	// offers cost about as much as a partitioning step, whose bitmaps cover every item.
	const offersPerPlace, itemsPerOffer = 3, 10_000

	offers := offersPerPlace*l.limit + l.table.Items()/itemsPerOffer
	members, steps, areFew := selected.Members(), popularItems, false
	if members != nil {
		count := members.Len()
		steps = patience(l.table, count, l.limit)
		areFew = steps < 0
		if areFew { // The bar of earlier parts may still end the walk at once.
			steps = min(count, popularItems)
		}
	}
	if uniform || areFew {
		offers = math.MaxInt
	}

	err := o.walk(l.among(selected, ceiling, offers), steps)
	switch {
	case !errors.Is(err, errImpatient):
		return false, err
	case members != nil && (uniform || areFew):
		return false, o.rate(l.among(selected, ceiling, math.MaxInt), members)
	}
	return true, nil
}

// collect offers the selected items that could make the top k on their boosts alone.
func (l *steeredLeaders) collect(o order, selected *selection.Selection) error {
	if !l.table.Numbered() { // Only a walk finds the items without a number.
		return o.walk(l.among(selected.Decided(), l.boosts.Highest(), math.MaxInt), math.MaxInt)
	}

	divide, err := l.try(o, selected, l.boosts.Highest(), false)
	if err != nil || !divide {
		return err
	}
	selected = selected.Decided()
	return l.boosts.Divide(selected.Set(), func(part selection.Part) (bool, error) {
		return l.try(o, selected.Part(part.Items), part.Highest, part.Uniform)
	})
}

// collectLiked offers the selected items that the Taste boosts.
func (l *steeredLeaders) collectLiked(o signalOrder, selected *selection.Selection) error {
	top := l.table.Scores.Top()
	if l.taste == nil || len(top) == 0 {
		return nil
	}

	offered := l.among(selected, l.highest().Product(), math.MaxInt)
	if err := o.offerPending(offered); err != nil {
		return err
	}
	for number, ceiling := range l.taste.liked() {
		l.expect(l.boosts.Highest() * ceiling)
		if l.isFull() && l.bar.precedesAllFrom(top[0]) {
			break
		}
		if !selected.Has(number) {
			continue
		}

		x := rated{number: number, mass: l.table.Scores.Mass(number)}
		if offered.dismisses(x) {
			continue
		}
		x.id = l.table.ID(number)
		if x.id == "" { // It is deleted.
			continue
		}
		if err := o.offer(offered, x); err != nil {
			return err
		}
	}
	return nil
}

// first is like the first function, but applies s's factors. s may have a Taste only if o is a signalOrder.
func (s *Steering) first(table *columns.Columns, selected *selection.Selection, limit int, o order, scale scale) ([]*steeredItem, error) {
	if limit <= 0 {
		return nil, nil
	}

	l := &steeredLeaders{Steering: s, table: table, scale: scale, limit: limit, kept: map[string]bool{}}
	if signals, ok := o.(signalOrder); ok {
		if err := l.collectLiked(signals, selected); err != nil {
			return nil, err
		}
	}
	if personal, ok := o.(personalOrder); ok {
		if err := personal.offerExceptions(l.among(selected, s.boosts.Highest(), math.MaxInt)); err != nil {
			return nil, err
		}
	}
	err := l.collect(o, selected)
	sortInTurn(table, l.top, (*steeredItem).compare)
	return l.top, err
}
