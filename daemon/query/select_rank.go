package query

import (
	"errors"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// The costs of ranking, in multiples of looking at one item in memory.
const (
	stepCost = 4   // passing over an item of the ranking that is read from the store
	rowCost  = 256 // reading a row from the store
)

// members are the items that a filter selects. A feed either ranks them directly, which costs the same for each of them, or
// walks along the ranking of all items until it has met enough of them. Both give the same result.
type members struct {
	set   text.Set
	count int // of set
}

// patience returns over how many items that it does not select a walk along the ranking may pass, until it has cost as much as the
// alternative. It is negative if a walk for limit items is expected to take more, given that the members are as popular as other items.
func (f *feed) patience(limit int) int {
	switch {
	case f.list != nil:
		return popularItems
	case f.members == nil:
		return math.MaxInt
	case f.members.count == 0:
		return -1
	}

	cost := f.members.count
	if !f.table.HasMasses() {
		cost *= rowCost
	}
	steps := min(cost, columns.TopItems) + cost/stepCost
	if limit*f.table.Items()/f.members.count > steps {
		return -1
	}
	return steps
}

// errImpatient ends a walk along the ranking that has passed over too many items.
var errImpatient = errors.New("the walk along the ranking was abandoned")

// best returns the ids and masses of the first limit items that are not hidden, in order.
func (f *feed) best(limit int) (top []Ranked, err error) {
	if limit <= 0 {
		return nil, nil
	}
	if f.order() == ByLikeness {
		for _, r := range f.personal.fused {
			if len(top) == limit {
				break
			}
			r.ID = f.table.ID(r.number)
			if !f.shown.Has(r.ID) {
				top = append(top, r)
			}
		}
		return top, nil
	}

	walk, direct := f.bestByScore, f.bestMembers
	if f.personal != nil {
		walk, direct = f.bestPersonal, f.bestPersonalMembers
	}
	err = errImpatient
	if patience := f.patience(limit); patience >= 0 {
		top, err = walk(limit, patience)
	}
	if list := f.list; errors.Is(err, errImpatient) && list != nil {
		f.list = nil
		list()
		return f.best(limit)
	}
	if errors.Is(err, errImpatient) {
		top, err = direct(limit)
	}
	slices.SortFunc(top, Precedence)
	return top, err
}

// bestByScore walks along the ranking, and ends when no remaining item can precede the last one found. A rank is an upper bound for
// the item's mass. It returns a heap, if there are limit items. Errors: errImpatient, or those of the store.
func (f *feed) bestByScore(limit, patience int) ([]Ranked, error) {
	top, err := f.bestPending(limit)
	if err != nil {
		return nil, err
	}
	for p := range f.table.Ranking {
		if len(top) == limit && settled(top[0], p.Rank, p.ID()) {
			break
		}
		if f.selects != nil && !f.selects(p.Number) {
			patience--
			if patience < 0 {
				return nil, errImpatient
			}
			continue
		}

		mass := f.table.MassAt(p)
		if len(top) == limit && mass.Compare(top[0].Mass) < 0 {
			continue
		}
		top, err = f.offer(top, limit, Ranked{ID: string(p.ID()), Mass: mass, number: p.Number})
		if err != nil {
			return nil, err
		}
	}
	return top, nil
}

// bestMembers is bestByScore without a walk. It takes the members by falling mass, so that it needs the ids of few others.
func (f *feed) bestMembers(limit int) ([]Ranked, error) {
	top, err := f.bestPending(limit)
	if err != nil {
		return nil, err
	}

	type member struct {
		mass   entity.Mass
		number uint32
	}
	var rising []member
	unrated := f.table.NewSet()
	for n := range numbersOf(f.members.set) {
		if mass := f.table.Mass(n); mass != (entity.Mass{}) {
			rising = append(rising, member{mass, n})
		} else {
			unrated.Add(n)
		}
	}

	passes := func(mass entity.Mass) bool { return len(top) < limit || mass.Compare(top[0].Mass) >= 0 }
	for q := makeQueue(rising, func(a, b member) int { return a.mass.Compare(b.mass) }); len(q.items) > 0; {
		x := q.pop()
		if !passes(x.mass) {
			return top, nil
		}
		top, err = f.offer(top, limit, Ranked{ID: f.table.ID(x.number), Mass: x.mass, number: x.number})
		if err != nil {
			return nil, err
		}
	}
	if !passes(entity.Mass{}) {
		return top, nil
	}
	for n := range numbersOf(unrated) {
		top, err = f.offer(top, limit, Ranked{ID: f.table.ID(n), number: n})
		if err != nil {
			return nil, err
		}
	}
	return top, nil
}

// offer adds an item to the heap of a feed by score, if it belongs there and bestPending has not examined it.
func (f *feed) offer(top []Ranked, limit int, found Ranked) ([]Ranked, error) {
	if _, pending := f.pending.Signals[found.ID]; pending {
		return top, nil
	}
	return f.admit(top, limit, found)
}

// admit adds an item to a heap, if it belongs there.
func (f *feed) admit(top []Ranked, limit int, found Ranked) ([]Ranked, error) {
	if len(top) == limit && Precedence(found, top[0]) > 0 {
		return top, nil
	}
	if excluded, err := f.excluded(found); excluded || err != nil {
		return top, err
	}
	return push(top, found, limit), nil
}

// bestPersonalMembers is bestPersonal without a walk.
func (f *feed) bestPersonalMembers(limit int) (top []Ranked, err error) {
	for n := range numbersOf(f.members.set) {
		top, err = f.examine(top, limit, n, nil)
		if err != nil {
			return nil, err
		}
	}
	return top, nil
}
